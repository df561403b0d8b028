// Makes a change once, and only to what the user saw, on a network that may be slow or lose a response.

const WAITING = "Waiting for the server…";
const WAITING_AFTER_MS = 1000;

// Says so if the server is slow. Returns the function to call when it has responded.
function showWaiting() {
  const timer = setInterval(() => {
    // While a dialog is open, it is the user who is awaited.
    if (one("dialog[open]")) return;
    clearInterval(timer);
    notice(WAITING);
  }, WAITING_AFTER_MS);
  return () => {
    clearInterval(timer);
    if (one("#notice span")?.textContent === WAITING) notice("");
  };
}

// The same for a plain form, until the browser leaves the page. The server recognizes a form that is sent twice.
function showWaitingForPage() {
  const timer = setTimeout(() => notice(WAITING), WAITING_AFTER_MS);
  const leave = () => {
    clearTimeout(timer);
    notice("");
  };
  addEventListener("pagehide", leave, { once: true });
}

const serverNow = () => new Date(Date.now() + skew);
const silencePath = (id) => `/silences/${encodeURIComponent(id)}`;

// Returns the stored version of a silence. Fails with `isOutdated` if it is no longer the one that was shown.
async function current({ id, endsAt, comment, updatedAt = null }) {
  const { status, ...stored } = await json("GET", `/api/v2/silence/${encodeURIComponent(id)}`);
  const outdated = (text) => Object.assign(new Error(text), { isOutdated: true });
  if (status.state === "expired") throw outdated("The silence has already expired, or was replaced");
  const isSame = stored.endsAt === endsAt && stored.comment === comment;
  if (isSame && stored.updatedAt === (updatedAt ?? stored.updatedAt)) return stored;
  throw outdated("The silence has changed. Check it, and try again");
}

// Returns the ID of the silence that a request has saved, if it has. The end, in milliseconds, tells it from others.
async function findSaved(body) {
  const identify = ({ endsAt, createdBy, comment, matchers, annotations }) =>
    JSON.stringify([
      [endsAt, root.dataset.user ?? createdBy, comment],
      matchers
        .map(({ name, value, isRegex, isEqual = true }) => JSON.stringify([name, value, isRegex, isEqual]))
        .sort(),
      Object.entries(annotations ?? {}).sort(),
    ]);
  // A start in the past becomes the time of saving.
  const hasStart = ({ state }, startsAt) =>
    state === "active" ? new Date(body.startsAt) <= serverNow() : state === "pending" && startsAt === body.startsAt;
  const all = await json("GET", "/api/v2/silences");
  return all.find((other) => hasStart(other.status, other.startsAt) && identify(other) === identify(body))?.id;
}

// An attempt is an object that follows one silence through all taps on its button. It has the `body` that was last
// sent without being refused, and the `id` once that is known to be saved.

// Returns the ID that an earlier tap has saved, even if its response was lost.
async function savedBy(attempt) {
  if (attempt.body) attempt.id ??= await findSaved(attempt.body);
  return attempt.id;
}

// Returns whether the silence that an attempt has saved has ended or changed since.
const isSuperseded = ({ id, body }) =>
  current({ id, endsAt: body.endsAt, comment: body.comment }).then(
    () => false,
    (error) => error.isOutdated || error.status === 404 || Promise.reject(error),
  );

// Posts a silence, and returns its ID. `keep` is called whenever the attempt has changed.
async function postAttempt(attempt, body, keep = () => {}) {
  attempt.body = body;
  keep();
  try {
    attempt.id = (await json("POST", "/api/v2/silences", body)).silenceID;
    return attempt.id;
  } catch (error) {
    if (error.status < 500) attempt.body = null;
    throw error;
  } finally {
    keep();
  }
}

// Waits for a change of a stored silence. If the response is lost, `isDone` decides by what the server has now.
async function confirmed(change, id, isDone) {
  try {
    return await change;
  } catch (error) {
    if (!error.isUnconfirmed) throw error;
    const stored = await json("GET", `/api/v2/silence/${encodeURIComponent(id)}`).catch(() => null);
    if (!stored || !isDone(stored)) throw error;
    return { silenceID: id };
  }
}
