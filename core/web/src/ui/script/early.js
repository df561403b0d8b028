// Runs before the first paint: applies the user's theme and time zone, and redirects links of the form /#/alerts?...

const root = document.documentElement;
root.classList.add("script");
const prefix = root.dataset.prefix;
// How far the server's clock is ahead of the browser's, based on the time at which the page was rendered.
const skew = new Date(root.dataset.now).getTime() - Date.now();

// Reads a user setting. Local storage may be unavailable, and Alertmanager's UI stored JSON strings.
function recall(key, otherwise) {
  try {
    return localStorage.getItem(key)?.replace(/^"(.*)"$/, "$1") ?? otherwise;
  } catch {
    return otherwise;
  }
}
function remember(key, value) {
  try {
    localStorage.setItem(key, value);
  } catch {
    /* storage is unavailable, so the setting is not saved */
  }
}
const isLocal = () => recall("zone", "local") === "local";
const zoneName = () => (isLocal() && Intl.DateTimeFormat().resolvedOptions().timeZone) || "UTC";

function paint() {
  const theme = recall("theme", "auto");
  if (theme === "light" || theme === "dark") root.dataset.theme = theme;
  else delete root.dataset.theme;
  // The cookies let the server render times in the user's time zone too. The offset is for a zone that it lacks.
  const offset = isLocal() ? -new Date().getTimezoneOffset() : 0;
  for (const cookie of [`campana-offset=${offset}`, `campana-zone=${zoneName()}`])
    document.cookie = `${cookie}; path=${prefix || "/"}; max-age=31536000; samesite=strict`;
  return offset;
}
// Charts and sentences with times are rendered by the server, which does not know the zone at a first visit. Without
// a new cookie, a reload would change nothing.
const cookies = document.cookie;
const isRenderedElsewhere =
  (paint() !== Number(root.dataset.offset) || zoneName() !== "UTC") && document.cookie !== cookies;
if (isRenderedElsewhere && /^\/(history|alerts\/)/.test(location.pathname.slice(prefix.length))) location.reload();

function decode(text) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

// Redirects an old link to the equivalent page. A `+` is treated as a space only if the value has no other kind of
// space, which suggests that the link uses form encoding.
function followOldLink() {
  if (!location.hash.startsWith("#/")) return;
  const [path, query = ""] = location.hash.slice(1).split(/\?(.*)/s);
  const known = /^\/(|alerts|status|settings|silences|silences\/new|silences\/[^/]+|silences\/[^/]+\/edit)\/?$/;
  if (!known.test(path)) {
    root.dataset.unknown = location.hash;
    return;
  }
  const pairs = query
    .split("&")
    .filter(Boolean)
    .map((pair) => {
      const [name, value = ""] = pair.split(/=(.*)/s);
      const plain = /%20| /.test(value) ? value : value.replace(/\+/g, " ");
      return `${encodeURIComponent(decode(name))}=${encodeURIComponent(decode(plain))}`;
    });
  const steps = path
    .split("/")
    .filter(Boolean)
    .map((step) => encodeURIComponent(decode(step)));
  const target = steps.length === 0 || steps[0] === "alerts" ? "/" : `/${steps.join("/")}`;
  location.replace(prefix + target + (pairs.length ? `?${pairs.join("&")}` : ""));
}
followOldLink();
addEventListener("hashchange", followOldLink);
