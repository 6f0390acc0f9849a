"""receiver.py ADDRESS PORT FOLDER [CERTIFICATE KEY]: a webhook's receiver.

Each request that it takes is a line of FOLDER/taken. It answers the status in FOLDER/answer, 200 without that file;
with `hold` there it takes the request, and answers when the file says something else. FOLDER/port is there when it
listens.
"""

import json
import ssl
import sys
import time
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from socketserver import TCPServer, ThreadingMixIn

FOLDER = Path(sys.argv[3])


def wanted():
    return (FOLDER / "answer").read_text(encoding="utf-8") if (FOLDER / "answer").exists() else "200"


class Receiver(BaseHTTPRequestHandler):
    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        answer = wanted()
        if answer.startswith("2") or answer == "hold":
            with open(FOLDER / "taken", "a", encoding="utf-8") as taken:
                taken.write(json.dumps({"path": self.path, "headers": dict(self.headers), "body": body}) + "\n")
        while answer == "hold":
            time.sleep(0.05)
            answer = wanted()
        self.send_response(int(answer))
        self.send_header("Location", "/elsewhere")
        self.send_header("Content-Length", str(len(self.path)))
        self.end_headers()
        self.wfile.write(self.path.encode())

    def log_message(self, *_):
        pass


class Server(ThreadingMixIn, HTTPServer):
    daemon_threads = True
    server_bind = TCPServer.server_bind       # asks no name server


server = Server((sys.argv[1], int(sys.argv[2])), Receiver)
if len(sys.argv) > 4:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(sys.argv[4], sys.argv[5])
    server.socket = context.wrap_socket(server.socket, server_side=True)
(FOLDER / "port.new").write_text(str(server.server_address[1]), encoding="utf-8")
(FOLDER / "port.new").rename(FOLDER / "port")
server.serve_forever()
