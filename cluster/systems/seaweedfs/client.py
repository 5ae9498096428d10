"""Client program for SeaweedFS: conditional writes through the S3 gateway, without credentials.

docs/how-to/client-programs.md describes the protocol between the harness and this program. Each key is an
object that contains JSON. The variant `versioned` of a workload uses a bucket that keeps old versions,
`multipart` uploads each object as one part and sends the condition with the completion, and `empty`
puts the JSON into the metadata of an empty object.
"""

from __future__ import annotations

import hashlib
import http.client
import json
import re
import sys
import time
from pathlib import Path
from typing import Any, NamedTuple

BUCKET = "/harness"
METADATA = "x-amz-meta-value"
ABSENT = {"If-None-Match": "*"}
VERSIONING = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
# The harness waits 20 seconds for a client.
PREPARATION_SECONDS = 17


class Refused(Exception):
    """The operation had no effect and never will."""


class Mismatch(Refused):
    """The object had another value than the expected one."""


class Unexpected(Exception):
    """A response that does not show whether the request took effect."""


class Answer(NamedTuple):
    status: int
    headers: http.client.HTTPMessage
    body: bytes

    def element(self, name: str) -> str:
        """Returns the text of an XML element, or an empty string."""
        found = re.search(f"<{name}>([^<]*)</{name}>", self.body.decode(errors="replace"))
        return found[1] if found else ""

    def require_success(self) -> Answer:
        # The completion of an upload can report an error with status 200.
        if self.status != 200 or b"<Error>" in self.body:
            raise Unexpected(f"{self.status} {self.element('Code')}")
        return self


class Bucket:
    """The bucket, through one gateway. Each operation changes its object at most once."""

    def __init__(self, ip: str, variant: str) -> None:
        self.ip, self.variant = ip, variant
        self.deadline = 0.0
        self.may_have_happened = False

    def request(self, method: str, path: str, body: bytes = b"", headers: dict[str, str] | None = None) -> Answer:
        seconds = self.deadline - time.monotonic()
        if seconds <= 0:
            raise TimeoutError("timed out")
        # A new connection for each request distinguishes a node that is down from a lost request.
        connection = http.client.HTTPConnection(self.ip, 8333, timeout=seconds)
        try:
            connection.connect()
            connection.sock.settimeout(max(self.deadline - time.monotonic(), 0.001))
            # The other requests of a multipart upload do not change the object.
            self.may_have_happened |= method != "GET" and not re.search(r"\?uploads|partNumber", path)
            connection.request(method, BUCKET + path, body, headers or {})
            response = connection.getresponse()
            return Answer(response.status, response.headers, response.read())
        finally:
            connection.close()

    def prepare(self, client: int) -> None:
        """Creates the bucket, and waits for volumes until the deadline. A new master has none for 15 s."""
        self.deadline = time.monotonic() + PREPARATION_SECONDS
        exists = False
        while time.monotonic() < self.deadline:
            try:
                if self.request("HEAD", "").status != 200:
                    self.request("PUT", "").require_success()
                if self.variant == "versioned":
                    self.request("PUT", "?versioning", VERSIONING).require_success()
                exists = True
                self.put(f"/first-{client}", client, {})
                return
            except (OSError, http.client.HTTPException, Unexpected) as error:
                print(f"the bucket is not ready: {error}", file=sys.stderr)
                time.sleep(0.2)
        if not exists:
            sys.exit("the bucket could not be created")

    def etag_of(self, value: Any) -> str:
        digest = hashlib.md5(json.dumps(value).encode())
        if self.variant == "multipart":
            return f'"{hashlib.md5(digest.digest()).hexdigest()}-1"'
        return f'"{digest.hexdigest()}"'

    def get(self, path: str) -> Any:
        answer = self.request("GET", path)
        if answer.status == 404 and answer.element("Code") == "NoSuchKey":
            return None
        answer.require_success()
        return json.loads(answer.headers.get(METADATA, "") if self.variant == "empty" else answer.body)

    def put(self, path: str, value: Any, condition: dict[str, str]) -> bool:
        """Writes an object. Returns false if the condition does not hold."""
        body = json.dumps(value).encode()
        if self.variant == "multipart":
            upload = self.request("POST", f"{path}?uploads").require_success().element("UploadId")
            part = self.request("PUT", f"{path}?partNumber=1&uploadId={upload}", body).require_success()
            parts = f"<Part><PartNumber>1</PartNumber><ETag>{part.headers['ETag']}</ETag></Part>"
            body = f"<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>".encode()
            answer = self.request("POST", f"{path}?uploadId={upload}", body, condition)
        elif self.variant == "empty":
            answer = self.request("PUT", path, b"", {METADATA: body.decode(), **condition})
        else:
            answer = self.request("PUT", path, body, condition)
        # If If-Match finds no object, S3 responds with NoSuchKey and SeaweedFS with PreconditionFailed.
        if condition and answer.element("Code") in ("PreconditionFailed", "NoSuchKey"):
            self.may_have_happened = False
            return False
        answer.require_success()
        return True

    def replace(self, path: str, old: Any, new: Any) -> None:
        if not self.put(path, new, ABSENT if old is None else {"If-Match": self.etag_of(old)}):
            raise Mismatch("another value was there")

    def invoke(self, f: str, path: str, value: Any, is_list: bool) -> Any:
        if f == "read":
            found = self.get(path)
            return [] if found is None and is_list else found
        if f == "write":
            self.put(path, value, {})
        elif f == "cas":
            self.replace(path, *value)
        elif f == "append":
            old = self.get(path)
            self.replace(path, old, [*(old or []), value])
        elif f == "propose":
            if not self.put(path, value, ABSENT):
                value = self.get(path)
                if value is None:
                    raise Refused("the object exists for a PUT, but not for a GET")
        else:
            raise Refused(f"unsupported function {f}")
        return value

    def outcome(self, operation: dict[str, Any], seconds: float, is_list: bool) -> dict[str, Any]:
        self.deadline, self.may_have_happened = time.monotonic() + seconds, False
        try:
            value = self.invoke(operation["f"], f"/key-{operation['key']}", operation["value"], is_list)
        except Refused as error:
            is_mismatch = isinstance(error, Mismatch) and operation["f"] == "cas"
            return {"type": "mismatch" if is_mismatch else "fail", "error": str(error)}
        except (OSError, ValueError, http.client.HTTPException, Unexpected) as error:
            return {"type": "info" if self.may_have_happened else "fail", "error": str(error) or repr(error)}
        return {"type": "ok", "value": value}


def main() -> None:
    start = json.loads(sys.stdin.readline())
    workload, _, variant = start["workload"].partition("/")
    bucket = Bucket(start["ip"], variant)
    # A program that the harness restarts during a fault must not wait for the bucket again.
    prepared = Path(f"{start['client']}.prepared")
    if not prepared.exists():
        bucket.prepare(start["client"])
        prepared.touch()
    print(json.dumps({"ready": True}), flush=True)
    for line in sys.stdin:
        operation = json.loads(line)
        outcome = bucket.outcome(operation, start["deadline_ms"] / 1000, workload == "append")
        print(json.dumps({"id": operation["id"], **outcome}), flush=True)


main()
