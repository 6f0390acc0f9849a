"""An S3 server on loopback that keeps its objects as files, records its requests and fails on demand."""

from __future__ import annotations

import base64
import hashlib
import os
import threading
import time
import uuid
from collections.abc import Callable
from contextlib import suppress
from email.utils import formatdate
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import parse_qsl, unquote, urlsplit

ERRORS = {400: "BadDigest", 403: "AccessDenied", 404: "NoSuchBucket", 500: "InternalError"}


class Store(ThreadingHTTPServer):
    """Each directory in `root` is a bucket. As with KMS encryption, an ETag is not the object's MD5 sum."""

    request_queue_size = 128

    def __init__(self, root: Path, port: int) -> None:
        super().__init__(("127.0.0.1", port), Handler)
        self.root = root
        self.requests: list[tuple[str, str]] = []
        self.listed = 0                                                     # keys in all responses
        self.fault: Callable[[str, str], int] = lambda _method, _url: 0     # a status of ERRORS
        self.uploads: dict[str, dict[int, bytes]] = {}
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def stop(self) -> None:
        self.shutdown()
        self.server_close()


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: Store

    def log_message(self, *_: Any, **__: Any) -> None:
        pass

    def handle(self) -> None:
        with suppress(ConnectionError):
            super().handle()

    def reply(self, status: int, body: bytes = b"", **headers: str) -> None:
        self.send_response(status)
        for name, value in {"Content_Length": str(len(body)), "ETag": f'"{"0" * 32}"',
                            "x_amz_request_id": uuid.uuid4().hex, **headers}.items():
            self.send_header(name.replace("_", "-"), value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def refuse(self, status: int) -> None:
        self.reply(status, f"<Error><Code>{ERRORS[status]}</Code><Message>refused</Message></Error>".encode())

    def answer(self) -> None:
        url = urlsplit(self.path)
        query = dict(parse_qsl(url.query, keep_blank_values=True))
        bucket, _, key = unquote(url.path)[1:].partition("/")
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        path = self.server.root / bucket / key
        self.server.requests.append((self.command, self.path))
        if status := self.server.fault(self.command, self.path) or 404 * (not (self.server.root / bucket).is_dir()):
            self.refuse(status)
        elif not key:
            self.list_keys(path, query)
        elif self.command in ("PUT", "POST"):
            self.write(path, query, body)
        elif self.command == "DELETE":
            if "uploadId" not in query:
                path.unlink(missing_ok=True)
            self.reply(204)
        elif path.is_file():
            data = path.read_bytes()
            start = int(self.headers.get("Range", "bytes=0-")[6:].partition("-")[0])
            part = {"Content_Range": f"bytes {start}-{len(data) - 1}/{len(data)}"} if start else {}
            self.reply(206 if start else 200, data[start:], Last_Modified=formatdate(path.stat().st_mtime, usegmt=True),
                       **part)
        else:
            self.reply(404)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = answer

    def write(self, path: Path, query: dict[str, str], body: bytes) -> None:
        """Like a bucket with object lock, it requires the MD5 sum of all data."""
        uploads, upload = self.server.uploads, query.get("uploadId", uuid.uuid4().hex)
        digest = base64.b64encode(hashlib.md5(body, usedforsecurity=False).digest()).decode()
        if self.command == "PUT" and body and self.headers["Content-MD5"] != digest:
            self.refuse(400)
            return
        if "uploads" in query:
            uploads[upload] = {}
        elif "partNumber" in query:
            uploads[upload][int(query["partNumber"])] = body
        else:
            if source := self.headers["x-amz-copy-source"]:
                body = (self.server.root / unquote(source).lstrip("/")).read_bytes()
            elif upload in uploads:
                body = b"".join(part for _, part in sorted(uploads.pop(upload).items()))
            path.parent.mkdir(parents=True, exist_ok=True)
            (draft := self.server.root / upload).write_bytes(body)
            draft.rename(path)
        self.reply(200, f"<Result><UploadId>{upload}</UploadId></Result>".encode())

    def list_keys(self, bucket: Path, query: dict[str, str]) -> None:
        prefix, limit = query.get("prefix", ""), int(query.get("max-keys", 1000))
        keys = {f"{parent}/{name}"[len(str(bucket)) + 1:] for parent, _, names in os.walk(bucket) for name in names}
        keys = {key for key in keys if key.startswith(prefix) and "uploads" not in query}
        if query.get("delimiter"):
            keys = {prefix + "".join(key[len(prefix):].partition("/")[:2]) for key in keys}
        found = sorted(key for key in keys if key > query.get("marker", ""))
        rows = [f"<IsTruncated>{str(len(found) > limit).lower()}</IsTruncated>"]
        for key in found[:limit]:
            with suppress(FileNotFoundError):
                file = (bucket / key).stat()
                changed = time.strftime("%Y-%m-%dT%H:%M:%S.000Z", time.gmtime(file.st_mtime))
                rows.append(f"<CommonPrefixes><Prefix>{key}</Prefix></CommonPrefixes>" if key.endswith("/") else
                            f"<Contents><Key>{key}</Key><Size>{file.st_size}</Size>"
                            f"<LastModified>{changed}</LastModified></Contents>")
        self.server.listed += len(rows) - 1
        self.reply(200, f"<ListBucketResult>{''.join(rows)}</ListBucketResult>".encode())
