"""HTTPS webhook servers for tests, on OpenSSL and free loopback ports.

The argument is a JSON list with one object per server: `cert`, the name of its .pem and .key files,
and optionally `version`, `ciphers` and `client_ca`. The ports are written to the file `ports`.
Server N appends a line per notification to `received.N`: the alert name, and the client's name.
"""

import http.server
import json
import ssl
import sys
import threading


class Handler(http.server.BaseHTTPRequestHandler):
    """Records a notification and closes the connection."""

    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        line = body["groupLabels"]["alertname"]
        if client := self.connection.getpeercert():
            line += " from " + client["subject"][0][0][1]
        with open(self.server.record, "a", encoding="utf-8") as record:
            record.write(line + "\n")
        self.send_response(200)
        self.send_header("Content-Length", "0")
        self.end_headers()


def start(index, how):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.set_ciphers(how.get("ciphers", "DEFAULT") + ":@SECLEVEL=0")
    context.load_cert_chain(how["cert"] + ".pem", how["cert"] + ".key")
    if "version" in how:
        context.minimum_version = context.maximum_version = ssl.TLSVersion[how["version"]]
    if "client_ca" in how:
        context.verify_mode = ssl.CERT_REQUIRED
        context.load_verify_locations(how["client_ca"])
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    server.socket = context.wrap_socket(
        server.socket, server_side=True, do_handshake_on_connect=False
    )
    server.record = f"received.{index}"
    server.handle_error = lambda *_: None
    threading.Thread(target=server.serve_forever, args=[60]).start()
    return server.server_port


ports = [start(index, how) for index, how in enumerate(json.loads(sys.argv[1]))]
with open("ports", "w", encoding="utf-8") as out:
    json.dump(ports, out)
print(f"listening address=127.0.0.1:{ports[0]}", file=sys.stderr, flush=True)
threading.Event().wait()
