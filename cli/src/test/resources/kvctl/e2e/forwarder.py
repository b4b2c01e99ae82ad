"""Forwards each request to lin-kv in the name of its sender, or of the node in its "src" field, and logs replies."""

import json
import os
import sys
from typing import Any, Dict


def write(src: str, dest: str, body: Dict[str, Any]) -> None:
    print(json.dumps({"src": src, "dest": dest, "body": body}), flush=True)


print("KVCTL_NODE=" + os.environ.get("KVCTL_NODE", ""), file=sys.stderr, flush=True)
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    if "in_reply_to" in body:
        print(body["type"], "from", message["src"], file=sys.stderr, flush=True)
        continue
    if body["type"] != "init":
        write(body.get("src", message["src"]), "lin-kv", body)
    if body["type"] == "init" or "src" in body:
        write(message["dest"], message["src"], {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]})
