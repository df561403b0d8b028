// Starts a server for one test, which may then break its receivers or its cluster.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";

// Starts a webhook receiver on a free port. It refuses the requests to /broken, but not while it is paused.
export async function startWebhook() {
  const paths = [];
  let paused;
  const server = createServer((request, response) => {
    paths.push(request.url);
    request.resume().on("end", async () => {
      const isBroken = request.url === "/broken";
      if (isBroken) await paused;
      response.writeHead(isBroken ? 403 : 200).end();
    });
  });
  // Returns the function that ends the pause.
  const pause = () => {
    let resume;
    paused = new Promise((resolve) => {
      resume = resolve;
    });
    return resume;
  };
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address();
  return { port, paths, pause, stop: () => new Promise((resolve) => server.close(resolve).closeAllConnections()) };
}

// Starts a server with a main file and an extensions file, which are given as objects.
export async function startServer(binary, config, extensions, flags = ["--cluster.listen-address="]) {
  const directory = mkdtempSync(join(tmpdir(), "campana-browser-"));
  writeFileSync(join(directory, "main.yml"), JSON.stringify(config));
  writeFileSync(join(directory, "more.yml"), JSON.stringify(extensions));
  const files = ["--config.file=main.yml", "--config.extensions-file=more.yml", "--storage.path=data"];
  const all = [...files, "--web.listen-address=127.0.0.1:0", "--dispatch.warm-up=0s", ...flags];
  const child = spawn(binary, all, { cwd: directory, stdio: ["ignore", "ignore", "pipe"] });
  const exit = once(child, "exit");
  let log = "";
  const address = await new Promise((resolve, reject) => {
    child.stderr.on("data", (chunk) => {
      log += chunk;
      const found = /msg="Listening on".* address=(\S+)\s/.exec(log);
      if (found) resolve(found[1]);
    });
    exit.then(() => reject(new Error(`the server did not start: ${log}`)), reject);
  });
  const stop = async () => {
    child.kill("SIGKILL");
    await exit;
    rmSync(directory, { recursive: true, force: true });
  };
  return { url: `http://${address}`, stop };
}
