"""A faulty test program. The key of a request selects a protocol error; an argument selects one for the init reply."""

import json
import sys
from typing import Any, Dict

# Open a buffered stream, because the environment may make sys.stdout unbuffered.
out = open(1, "w", encoding="utf-8")


def write(dest: str, body: Dict[str, Any]) -> None:
    out.write(json.dumps({"dest": dest, "body": body}, indent=1 if "indented" in sys.argv else None) + "\n")
    if "buffered" not in sys.argv:
        out.flush()


for line in sys.stdin:
    message = json.loads(line)
    request = message["body"]
    mistake = request.get("key")
    reply = {**request, "type": request["type"] + "_ok", "in_reply_to": request["msg_id"]}
    if "long" in sys.argv or "endless" in sys.argv:
        out.write('{"type": "init_ok" ' + "x" * ((5 if "long" in sys.argv else 17) << 20) + "}\n")
        out.flush()
        continue
    if mistake == "print":
        out.write("got a request\n")
    elif mistake == "dest":
        write("n9", {"type": "gossip"})
    elif mistake == "reply":
        reply["in_reply_to"] = 4711
    elif mistake == "crash":
        raise KeyError("no handler")
    elif mistake == "error":
        reply.update(type="error", code=13, text="out of cheese")
    elif mistake == "flush":
        sys.argv.append("buffered")
    elif mistake == "unbuffered":
        del sys.argv[1:]
    elif request["type"] == "cas":
        reply.update(type="error", code=10, text="not supported")
    write(message["src"], reply)
