"""A store that forwards each request to the service lin-kv. The file that the argument names selects a flaw."""

import json
import sys
from pathlib import Path
from typing import Any, Dict

Message = Dict[str, Any]

forwarded: Dict[int, Message] = {}


def send(dest: str, body: Message) -> None:
    print(json.dumps({"dest": dest, "body": body}), flush=True)


def reply(request: Message, body: Message) -> None:
    send(request["src"], {**body, "in_reply_to": request["body"]["msg_id"]})


for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    flaw = Path(sys.argv[1]).read_text(encoding="utf-8")
    if body["type"] == "init":
        reply(message, {"type": "init_ok"})
    elif message["src"] == "lin-kv":
        if flaw == "fails on missing keys" and body.get("code") == 20:
            body["code"] = 10
        reply(forwarded.pop(body["in_reply_to"]), body)
    elif flaw == "ignores zero" and body.get("value") == 0:
        reply(message, {"type": "write_ok"})
    elif flaw == "rejects cas" and body["type"] == "cas":
        reply(message, {"type": "error", "code": 10, "text": "not implemented"})
    elif flaw != "hangs":
        forwarded[body["msg_id"]] = message
        send("lin-kv", {**body, "create_if_not_exists": flaw == "creates keys in cas"})
