"""Forwards messages around a ring of nodes for a given time, and reports their count and median latency."""

import json
import statistics
import sys
import time
from typing import Any, Dict, List

next_node = ""
latencies_us: List[int] = []


def write(dest: str, body: Dict[str, Any]) -> None:
    print(json.dumps({"dest": dest, "body": body}), flush=True)


for line in sys.stdin:
    now_ns = time.time_ns()
    message = json.loads(line)
    body = message["body"]
    if body["type"] == "pass":
        latencies_us.append((now_ns - body["sent_ns"]) // 1000)
        if now_ns < body["until_ns"]:
            write(next_node, {**body, "sent_ns": time.time_ns()})
        continue
    reply = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    if body["type"] == "init":
        nodes = body["node_ids"]
        next_node = nodes[(nodes.index(body["node_id"]) + 1) % len(nodes)]
    elif body["type"] == "begin":
        for _ in range(body["messages"]):
            write(next_node, {"type": "pass", "sent_ns": now_ns, "until_ns": now_ns + body["seconds"] * 10**9})
    else:
        reply.update(count=len(latencies_us), p50_us=int(statistics.median(latencies_us or [0])))
        latencies_us.clear()
    write(message["src"], reply)
