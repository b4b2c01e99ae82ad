openapi: 3.0.3
info:
  title: kvctl
  version: '1'
  description: |
    The HTTP API of a kvctl cluster. Every node serves all of it.

    - `format=json` or `Accept: application/json` selects JSON. Otherwise, a read returns the raw value, and a write or
      an error returns one line of text.
    - Keys and values are bytes. In JSON, one that is not UTF-8 is in the field `key_base64` or `value_base64` instead
      of `key` or `value`. In a URL, any byte can be percent-encoded.
    - Later releases may add fields to responses.
    - An operation that reads with GET also accepts HEAD, except for the two event streams.
servers:
  - url: /
security:
  - {}
  - token: []
tags:
  - { name: keys, description: 'Reads, writes, transactions and watches.' }
  - { name: shortcuts, description: 'The same reads and writes with everything in the URL, for a browser or a shell.' }
  - { name: cluster, description: 'The state of the node and of the cluster.' }

paths:
  /v1/kv/{key}:
    parameters:
      - $ref: '#/components/parameters/KeyInPath'
    get:
      operationId: getKey
      tags: [keys]
      summary: Reads a key.
      parameters:
        - $ref: '#/components/parameters/Format'
        - $ref: '#/components/parameters/Route'
        - $ref: '#/components/parameters/Read'
        - $ref: '#/components/parameters/IfNoneMatch'
      responses:
        '200': { $ref: '#/components/responses/Value' }
        '304': { $ref: '#/components/responses/NotModified' }
        '307': { $ref: '#/components/responses/Redirect' }
        '404': { $ref: '#/components/responses/NoSuchKey' }
        default: { $ref: '#/components/responses/Error' }
    put:
      operationId: putKey
      tags: [keys]
      summary: Replaces the value of a key.
      parameters:
        - $ref: '#/components/parameters/Format'
        - $ref: '#/components/parameters/Ttl'
        - $ref: '#/components/parameters/IfMatch'
        - $ref: '#/components/parameters/IfNoneMatch'
        - $ref: '#/components/parameters/RequestId'
        - $ref: '#/components/parameters/IdempotencyKey'
        - $ref: '#/components/parameters/Route'
        - $ref: '#/components/parameters/Ack'
      requestBody: { $ref: '#/components/requestBodies/Value' }
      responses:
        '200': { $ref: '#/components/responses/Written' }
        '202': { $ref: '#/components/responses/Accepted' }
        '307': { $ref: '#/components/responses/Redirect' }
        '412': { $ref: '#/components/responses/ConditionFailed' }
        default: { $ref: '#/components/responses/WriteError' }
    post:
      operationId: appendToKey
      tags: [keys]
      summary: Appends to the value of a key.
      parameters:
        - $ref: '#/components/parameters/Format'
        - $ref: '#/components/parameters/RequestId'
        - $ref: '#/components/parameters/IdempotencyKey'
        - $ref: '#/components/parameters/Route'
        - $ref: '#/components/parameters/Ack'
      requestBody: { $ref: '#/components/requestBodies/Value' }
      responses:
        '200': { $ref: '#/components/responses/Written' }
        '202': { $ref: '#/components/responses/Accepted' }
        '307': { $ref: '#/components/responses/Redirect' }
        default: { $ref: '#/components/responses/WriteError' }
    delete:
      operationId: deleteKey
      tags: [keys]
      summary: Deletes a key.
      parameters:
        - $ref: '#/components/parameters/Format'
        - $ref: '#/components/parameters/IfMatch'
        - $ref: '#/components/parameters/RequestId'
        - $ref: '#/components/parameters/IdempotencyKey'
        - $ref: '#/components/parameters/Route'
        - $ref: '#/components/parameters/Ack'
      responses:
        '200': { $ref: '#/components/responses/Written' }
        '202': { $ref: '#/components/responses/Accepted' }
        '307': { $ref: '#/components/responses/Redirect' }
        '404': { $ref: '#/components/responses/NoSuchKey' }
        '412': { $ref: '#/components/responses/ConditionFailed' }
        default: { $ref: '#/components/responses/WriteError' }

  /v1/keys:
    get:
      operationId: listKeys
      tags: [keys]
      summary: Lists one page of the keys under a prefix, in byte order.
      description: >-
        A page may have fewer keys than the limit, or none. The list is complete when a page has no `next_cursor`.
        It is not a snapshot, but a watch from the first page's `position` reports every change that the list does not
        contain.
      parameters:
        - { name: prefix, in: query, description: 'The start of the keys to list.', schema: { type: string } }
        - { name: cursor, in: query, description: 'The `next_cursor` of the previous page.', schema: { type: string } }
        - name: limit
          in: query
          description: The maximum number of keys in the page.
          schema: { type: integer, minimum: 1, maximum: 1000, default: 1000 }
        - name: keys-only
          in: query
          description: Whether to omit values, versions and TTLs.
          schema: { type: boolean, default: false }
      responses:
        '200':
          description: A page of keys.
          content:
            application/json: { schema: { $ref: '#/components/schemas/Page' } }
        default: { $ref: '#/components/responses/Error' }

  /v1/txn:
    post:
      operationId: runTransaction
      tags: [keys]
      summary: Applies all writes atomically if all conditions are true.
      description: All keys must be in one shard, which a common hash tag such as `{bank}` ensures.
      parameters:
        - $ref: '#/components/parameters/RequestId'
        - $ref: '#/components/parameters/IdempotencyKey'
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: '#/components/schemas/Transaction' } }
      responses:
        '200':
          description: The transaction was committed.
          content:
            application/json: { schema: { $ref: '#/components/schemas/TransactionResult' } }
        '412':
          description: A condition is false, and nothing was written.
          content:
            application/json: { schema: { $ref: '#/components/schemas/TransactionResult' } }
        default: { $ref: '#/components/responses/WriteError' }

  /v1/watch:
    get:
      operationId: watchKeys
      tags: [keys]
      summary: Streams the changes to a key or a prefix as server-sent events.
      description: >-
        Give either `key` or `prefix`. The response does not end, so it needs a client for server-sent events.
      parameters:
        - { name: key, in: query, description: 'The key to watch.', schema: { type: string } }
        - { name: prefix, in: query, description: 'The start of the keys to watch.', schema: { type: string } }
        - name: after
          in: query
          description: The position to start after, which is the id of an event or the `position` of a list.
          schema: { type: string }
        - { name: Last-Event-ID, in: header, description: 'Overrides `after`.', schema: { type: string } }
      responses:
        '200':
          description: >-
            The first event is `begun`, with the field `position`. The events `put`, `delete` and `expire` have the
            fields of an `Item`, without `ttl_ms`. If the watch fails, the last event is `ended`, with an `error`.
          content:
            text/event-stream: { schema: { type: string } }
        '410':
          description: The events after the position have been discarded, or it is from another cluster. Read the keys again.
          content:
            application/json: { schema: { $ref: '#/components/schemas/Failure' } }
            text/plain: { schema: { type: string } }
        default: { $ref: '#/components/responses/Error' }

  /incr:
    parameters:
      - $ref: '#/components/parameters/Key'
      - $ref: '#/components/parameters/Format'
      - $ref: '#/components/parameters/By'
      - $ref: '#/components/parameters/IfMatch'
      - $ref: '#/components/parameters/RequestId'
      - $ref: '#/components/parameters/IdempotencyKey'
      - $ref: '#/components/parameters/Route'
    post:
      operationId: incrementKey
      tags: [keys]
      summary: Adds to the integer in a key, where a missing key counts as 0.
      responses:
        '200': { $ref: '#/components/responses/Written' }
        '307': { $ref: '#/components/responses/Redirect' }
        '412': { $ref: '#/components/responses/ConditionFailed' }
        default: { $ref: '#/components/responses/WriteError' }
    get:
      operationId: incrementKeyWithGet
      tags: [shortcuts]
      summary: Adds to the integer in a key, where a missing key counts as 0.
      responses:
        '200': { $ref: '#/components/responses/Written' }
        '307': { $ref: '#/components/responses/Redirect' }
        '412': { $ref: '#/components/responses/ConditionFailed' }
        default: { $ref: '#/components/responses/WriteError' }

  /expire:
    parameters:
      - $ref: '#/components/parameters/Key'
      - $ref: '#/components/parameters/Format'
      - $ref: '#/components/parameters/RequiredTtl'
      - $ref: '#/components/parameters/IfMatch'
      - $ref: '#/components/parameters/RequestId'
      - $ref: '#/components/parameters/IdempotencyKey'
      - $ref: '#/components/parameters/Route'
    post:
      operationId: expireKey
      tags: [keys]
      summary: Sets the TTL of a key.
      responses:
        '200': { $ref: '#/components/responses/Written' }
        '307': { $ref: '#/components/responses/Redirect' }
        '404': { $ref: '#/components/responses/NoSuchKey' }
        '412': { $ref: '#/components/responses/ConditionFailed' }
        default: { $ref: '#/components/responses/WriteError' }
    get:
      operationId: expireKeyWithGet
      tags: [shortcuts]
      summary: Sets the TTL of a key.
      responses:
        '200': { $ref: '#/components/responses/Written' }
        '307': { $ref: '#/components/responses/Redirect' }
        '404': { $ref: '#/components/responses/NoSuchKey' }
        '412': { $ref: '#/components/responses/ConditionFailed' }
        default: { $ref: '#/components/responses/WriteError' }

  /persist:
    parameters:
      - $ref: '#/components/parameters/Key'
      - $ref: '#/components/parameters/Format'
      - $ref: '#/components/parameters/IfMatch'
      - $ref: '#/components/parameters/RequestId'
      - $ref: '#/components/parameters/IdempotencyKey'
      - $ref: '#/components/parameters/Route'
    post:
      operationId: persistKey
      tags: [keys]
      summary: Removes the TTL of a key.
      responses:
        '200': { $ref: '#/components/responses/Written' }
        '307': { $ref: '#/components/responses/Redirect' }
        '404': { $ref: '#/components/responses/NoSuchKey' }
        '412': { $ref: '#/components/responses/ConditionFailed' }
        default: { $ref: '#/components/responses/WriteError' }
    get:
      operationId: persistKeyWithGet
      tags: [shortcuts]
      summary: Removes the TTL of a key.
      responses:
        '200': { $ref: '#/components/responses/Written' }
        '307': { $ref: '#/components/responses/Redirect' }
        '404': { $ref: '#/components/responses/NoSuchKey' }
        '412': { $ref: '#/components/responses/ConditionFailed' }
        default: { $ref: '#/components/responses/WriteError' }

  /get:
    parameters:
      - $ref: '#/components/parameters/Key'
      - $ref: '#/components/parameters/Format'
      - $ref: '#/components/parameters/RequiredRoute'
      - $ref: '#/components/parameters/Read'
      - $ref: '#/components/parameters/IfNoneMatch'
    get:
      operationId: getKeyWithGet
      tags: [shortcuts]
      summary: Reads a key.
      responses:
        '200': { $ref: '#/components/responses/Value' }
        '304': { $ref: '#/components/responses/NotModified' }
        '307': { $ref: '#/components/responses/Redirect' }
        '404': { $ref: '#/components/responses/NoSuchKey' }
        default: { $ref: '#/components/responses/Error' }

  /set:
    parameters:
      - $ref: '#/components/parameters/Key'
      - $ref: '#/components/parameters/Format'
      - $ref: '#/components/parameters/Value'
      - $ref: '#/components/parameters/Ttl'
      - $ref: '#/components/parameters/IfMatch'
      - $ref: '#/components/parameters/IfNoneMatch'
      - $ref: '#/components/parameters/RequestId'
      - $ref: '#/components/parameters/IdempotencyKey'
      - $ref: '#/components/parameters/Route'
      - $ref: '#/components/parameters/Ack'
    post:
      operationId: putKeyWithPost
      tags: [shortcuts]
      summary: Replaces the value of a key.
      responses:
        '200': { $ref: '#/components/responses/Written' }
        '202': { $ref: '#/components/responses/Accepted' }
        '307': { $ref: '#/components/responses/Redirect' }
        '412': { $ref: '#/components/responses/ConditionFailed' }
        default: { $ref: '#/components/responses/WriteError' }
    get:
      operationId: putKeyWithGet
      tags: [shortcuts]
      summary: Replaces the value of a key.
      responses:
        '200': { $ref: '#/components/responses/Written' }
        '202': { $ref: '#/components/responses/Accepted' }
        '307': { $ref: '#/components/responses/Redirect' }
        '412': { $ref: '#/components/responses/ConditionFailed' }
        default: { $ref: '#/components/responses/WriteError' }

  /append:
    parameters:
      - $ref: '#/components/parameters/Key'
      - $ref: '#/components/parameters/Format'
      - $ref: '#/components/parameters/Value'
      - $ref: '#/components/parameters/RequestId'
      - $ref: '#/components/parameters/IdempotencyKey'
      - $ref: '#/components/parameters/Route'
      - $ref: '#/components/parameters/Ack'
    post:
      operationId: appendToKeyWithPost
      tags: [shortcuts]
      summary: Appends to the value of a key.
      responses:
        '200': { $ref: '#/components/responses/Written' }
        '202': { $ref: '#/components/responses/Accepted' }
        '307': { $ref: '#/components/responses/Redirect' }
        default: { $ref: '#/components/responses/WriteError' }
    get:
      operationId: appendToKeyWithGet
      tags: [shortcuts]
      summary: Appends to the value of a key.
      responses:
        '200': { $ref: '#/components/responses/Written' }
        '202': { $ref: '#/components/responses/Accepted' }
        '307': { $ref: '#/components/responses/Redirect' }
        default: { $ref: '#/components/responses/WriteError' }

  /delete:
    parameters:
      - $ref: '#/components/parameters/Key'
      - $ref: '#/components/parameters/Format'
      - $ref: '#/components/parameters/IfMatch'
      - $ref: '#/components/parameters/RequestId'
      - $ref: '#/components/parameters/IdempotencyKey'
      - $ref: '#/components/parameters/Route'
      - $ref: '#/components/parameters/Ack'
    post:
      operationId: deleteKeyWithPost
      tags: [shortcuts]
      summary: Deletes a key.
      responses:
        '200': { $ref: '#/components/responses/Written' }
        '202': { $ref: '#/components/responses/Accepted' }
        '307': { $ref: '#/components/responses/Redirect' }
        '404': { $ref: '#/components/responses/NoSuchKey' }
        '412': { $ref: '#/components/responses/ConditionFailed' }
        default: { $ref: '#/components/responses/WriteError' }
    get:
      operationId: deleteKeyWithGet
      tags: [shortcuts]
      summary: Deletes a key.
      responses:
        '200': { $ref: '#/components/responses/Written' }
        '202': { $ref: '#/components/responses/Accepted' }
        '307': { $ref: '#/components/responses/Redirect' }
        '404': { $ref: '#/components/responses/NoSuchKey' }
        '412': { $ref: '#/components/responses/ConditionFailed' }
        default: { $ref: '#/components/responses/WriteError' }

  /v1/status:
    get:
      operationId: getStatus
      tags: [cluster]
      summary: Returns the status of this node and its replicas.
      responses:
        '200':
          description: The status.
          content:
            application/json: { schema: { $ref: '#/components/schemas/NodeStatus' } }
        default: { $ref: '#/components/responses/Error' }

  /v1/config:
    get:
      operationId: getConfig
      tags: [cluster]
      summary: Returns the group that owns each shard, and the nodes of each group.
      responses:
        '200':
          description: The latest shard map that this node knows.
          content:
            application/json: { schema: { $ref: '#/components/schemas/ShardMap' } }
        default: { $ref: '#/components/responses/Error' }

  /v1/events:
    get:
      operationId: streamNodeEvents
      tags: [cluster]
      summary: Streams the state of this node as server-sent events.
      responses:
        '200':
          description: The events `map`, `vnodes`, `faults`, `entries` and `sight`, until the client disconnects.
          content:
            text/event-stream: { schema: { type: string } }
        default: { $ref: '#/components/responses/Error' }

  /v1/openapi.yaml:
    get:
      operationId: getOpenApi
      tags: [cluster]
      summary: Returns this description.
      responses:
        '200':
          description: The description.
          content:
            application/yaml: { schema: { type: string } }
        default: { $ref: '#/components/responses/Error' }

  /metrics:
    get:
      operationId: getMetrics
      tags: [cluster]
      summary: Returns the metrics of this node.
      responses:
        '200':
          description: The metrics in the Prometheus text format.
          content:
            text/plain: { schema: { type: string } }
        default: { $ref: '#/components/responses/Error' }

  /healthz:
    get:
      operationId: checkHealth
      tags: [cluster]
      summary: Checks whether the process is alive.
      security: []
      responses:
        '200':
          description: The process is alive.
          content:
            text/plain: { schema: { type: string } }
        default: { $ref: '#/components/responses/Error' }

  /readyz:
    get:
      operationId: checkReadiness
      tags: [cluster]
      summary: Checks whether the node is ready, and responds with 503 if it is not.
      security: []
      responses:
        '200':
          description: Each group of the node has a leader, and the node has nearly caught up with it.
          content:
            text/plain: { schema: { type: string } }
        default: { $ref: '#/components/responses/Error' }

  /:
    get:
      operationId: getHomePage
      tags: [cluster]
      summary: Returns the web UI with this node's view of the cluster.
      responses:
        '200':
          description: The page.
          content:
            text/html: { schema: { type: string } }
        default: { $ref: '#/components/responses/Error' }

components:
  securitySchemes:
    token:
      type: http
      scheme: bearer
      description: A secured cluster requires one of its tokens. The read token allows no writes.

  parameters:
    KeyInPath: { name: key, in: path, required: true, description: 'The key.', schema: { type: string } }
    Key: { name: key, in: query, required: true, description: 'The key.', schema: { type: string } }
    Value: { name: value, in: query, required: true, description: 'The value.', schema: { type: string } }
    By:
      name: by
      in: query
      description: The amount to add.
      schema: { type: integer, format: int64, default: 1 }
    Ttl:
      name: ttl
      in: query
      description: The time after which the key expires, such as `500ms`, `30s` or `2h`.
      schema: { type: string }
    RequiredTtl:
      name: ttl
      in: query
      required: true
      description: The time after which the key expires, such as `500ms`, `30s` or `2h`.
      schema: { type: string }
    Format:
      name: format
      in: query
      required: true
      description: Selects JSON even if the client sends no `Accept` header.
      schema: { type: string, enum: [json] }
    Route:
      name: route
      in: query
      description: Whether a node that is not the leader forwards the request, which is the default, or responds with 307.
      schema: { type: string, enum: [proxy, redirect] }
    RequiredRoute:
      name: route
      in: query
      required: true
      description: >-
        Use `proxy`, unless the client follows redirects to other nodes and sends its token to them. A node treats a
        read without this parameter as `redirect`.
      schema: { type: string, enum: [proxy, redirect] }
    Read:
      name: read
      in: query
      description: The consistency level, which is `linearizable`, `lease`, `stale`, or a bound such as `stale:500ms`.
      schema: { type: string }
    Ack:
      name: ack
      in: query
      description: The replicas that must have stored the write before it is acknowledged.
      schema: { type: string, enum: [quorum, leader] }
    RequestId:
      name: request-id
      in: query
      description: An idempotency key. The same request with the same id takes effect only once.
      schema: { type: string }
    IdempotencyKey:
      name: Idempotency-Key
      in: header
      description: Replaces `request-id`. A request may have only one of the two.
      schema: { type: string }
    IfMatch:
      name: If-Match
      in: header
      description: Writes only if the key has one of these versions, such as `"5", "7"`, or with `*` if it exists.
      schema: { type: string }
    IfNoneMatch:
      name: If-None-Match
      in: header
      description: With `*`, writes only if the key does not exist. A read returns 304 if the key has this version.
      schema: { type: string }

  requestBodies:
    Value:
      description: >-
        The bytes of the value, at most 4 MiB. A client that can send only text here can write binary data with a
        transaction.
      required: true
      content:
        text/plain: { schema: { type: string } }
        application/octet-stream: { schema: { type: string, format: binary } }

  headers:
    ETag: { description: "The key's version in double quotes.", schema: { type: string } }

  responses:
    Value:
      description: The key exists.
      headers:
        ETag: { $ref: '#/components/headers/ETag' }
        Kvctl-Ttl-Ms: { description: 'The remaining TTL, if there is one.', schema: { type: integer, format: int64 } }
        Kvctl-Read:
          description: Describes a read that is not linearizable, as in `stale; term=2; index=17; heard-ms=40`.
          schema: { type: string, pattern: '^\w+; term=\d+; index=\d+; heard-ms=-?\d+$' }
      content:
        application/json: { schema: { $ref: '#/components/schemas/ReadResult' } }
        text/plain: { schema: { type: string } }
        application/octet-stream: { schema: { type: string, format: binary } }
    NotModified:
      description: The key has the version in `If-None-Match`.
      headers:
        ETag: { $ref: '#/components/headers/ETag' }
    Redirect:
      description: Another node leads the key's shard.
      headers:
        Location: { description: 'The same request at that node.', required: true, schema: { type: string } }
      content:
        text/plain: { schema: { type: string } }
    Written:
      description: The write took effect.
      headers:
        ETag: { $ref: '#/components/headers/ETag' }
      content:
        application/json: { schema: { $ref: '#/components/schemas/WriteResult' } }
        text/plain: { schema: { type: string } }
    Accepted:
      description: Only the leader has stored the write, so it is lost if the leader fails now.
      content:
        application/json: { schema: { $ref: '#/components/schemas/WriteResult' } }
        text/plain: { schema: { type: string } }
    NoSuchKey:
      description: The key does not exist.
      content:
        application/json: { schema: { $ref: '#/components/schemas/Failure' } }
        text/plain: { schema: { type: string } }
    ConditionFailed:
      description: The condition is false, and nothing was written.
      headers:
        ETag: { $ref: '#/components/headers/ETag' }
      content:
        application/json: { schema: { $ref: '#/components/schemas/Failure' } }
        text/plain: { schema: { type: string } }
    Error:
      description: >-
        The request is invalid (400), has no valid token (401) or is not permitted (403), or the cluster cannot serve
        it now (503).
      content:
        application/json: { schema: { $ref: '#/components/schemas/Failure' } }
        text/plain: { schema: { type: string } }
    WriteError:
      description: >-
        The write is invalid (400, 413, 415), has no valid token (401) or is not permitted (403), or the cluster did
        not apply it (503). After 504, the outcome is unknown, and the same request can be repeated. After 424, the
        outcome is unknown, and the request can be repeated with the id in `Kvctl-Request-Id`.
      headers:
        Kvctl-Request-Id: { description: 'The `request-id` for a retry after 424.', schema: { type: string } }
      content:
        application/json: { schema: { $ref: '#/components/schemas/Failure' } }
        text/plain: { schema: { type: string } }

  schemas:
    Failure:
      type: object
      required: [error]
      properties:
        error: { type: string, description: 'A human-readable error message.' }
    Item:
      type: object
      properties:
        key: { type: string }
        key_base64: { type: string, format: byte }
        value: { type: string }
        value_base64: { type: string, format: byte }
        version: { type: integer, format: int64 }
        ttl_ms: { type: integer, format: int64, description: 'The remaining TTL, if the key has one.' }
    Page:
      type: object
      required: [items]
      properties:
        items: { type: array, items: { $ref: '#/components/schemas/Item' } }
        position:
          type: string
          description: In the first page, the position for `after` in a watch of the same prefix.
        next_cursor: { type: string, description: 'The `cursor` for the next page. The last page has none.' }
    ReadResult:
      type: object
      required: [version, shard, group, index]
      properties:
        key: { type: string }
        key_base64: { type: string, format: byte }
        value: { type: string }
        value_base64: { type: string, format: byte }
        version: { type: integer, format: int64 }
        ttl_ms: { type: integer, format: int64, description: 'The remaining TTL, if the key has one.' }
        shard: { type: integer }
        group: { type: string, nullable: true }
        index: { type: integer, format: int64, description: "The position in the group's Raft log." }
        read: { type: string, description: 'The consistency level, if it is not linearizable.' }
        term: { type: integer, format: int64, description: 'With `read`, the term of the replica that served it.' }
        heard_ms:
          type: integer
          format: int64
          description: With `read`, the time since the replica's last contact with its leader.
    WriteResult:
      type: object
      required: [version, shard, group, index]
      properties:
        key: { type: string }
        key_base64: { type: string, format: byte }
        version: { type: integer, format: int64, description: 'In a 202 response it is 0, because it is not known yet.' }
        bytes: { type: integer, format: int64, description: 'The size of the value.' }
        sum: { type: integer, format: int64, description: 'The result of an increment.' }
        ttl_ms: { type: integer, format: int64, description: 'The remaining TTL, if the key has one.' }
        may_be_lost: { type: boolean, description: 'True if only the leader has stored the write.' }
        shard: { type: integer }
        group: { type: string, nullable: true }
        index: { type: integer, format: int64, description: "The position in the group's Raft log." }
    Transaction:
      type: object
      additionalProperties: false
      properties:
        if: { type: array, items: { $ref: '#/components/schemas/Condition' } }
        then: { type: array, items: { $ref: '#/components/schemas/Write' } }
    Condition:
      type: object
      description: Has a key, and one of `version`, `value` and `exists`.
      additionalProperties: false
      properties:
        key: { type: string }
        key_base64: { type: string, format: byte }
        version: { type: integer, format: int64 }
        value: { type: string }
        value_base64: { type: string, format: byte }
        exists: { type: boolean }
    Write:
      type: object
      additionalProperties: false
      required: [op]
      properties:
        op: { type: string, enum: [put, append, delete, incr, expire, persist] }
        key: { type: string }
        key_base64: { type: string, format: byte }
        value: { type: string, description: 'Required for `put` and `append`, unless `value_base64` is given.' }
        value_base64: { type: string, format: byte }
        ttl: { type: string, description: 'A time such as `30s`. Optional for `put`, and required for `expire`.' }
        by: { type: integer, format: int64, description: 'The amount that `incr` adds, by default 1.' }
    TransactionResult:
      type: object
      required: [committed, version, shard, group, index]
      properties:
        committed: { type: boolean }
        condition: { type: integer, description: 'The index of the first false condition.' }
        sum: { type: integer, format: int64, description: 'The result of the last `incr`.' }
        version:
          type: integer
          format: int64
          description: The new version of the written keys, or the version of the false condition's key.
        shard: { type: integer }
        group: { type: string, nullable: true }
        index: { type: integer, format: int64, description: "The position in the group's Raft log." }
    NodeStatus:
      type: object
      required: [nodeId, name, zone, pid, uptimeMs, incarnation, dataBytes, rssBytes, store, replicas, faults,
        hasSlowDisk, pinnedGroupIds, placementTasks, changingGroups, slowNodes]
      properties:
        nodeId: { type: integer }
        name: { type: string }
        zone: { type: string, description: 'Empty if the node has no zone.' }
        pid: { type: integer, format: int64 }
        uptimeMs: { type: integer, format: int64 }
        incarnation: { type: integer, format: int64, description: 'The identity of the data directory.' }
        dataBytes: { type: integer, format: int64 }
        rssBytes: { type: integer, format: int64 }
        store: { $ref: '#/components/schemas/StoreStatus' }
        replicas: { type: array, items: { $ref: '#/components/schemas/ReplicaStatus' } }
        faults: { type: array, items: { type: string }, description: 'The ids of the active injected faults.' }
        hasSlowDisk: { type: boolean }
        pinnedGroupIds:
          type: array
          items: { type: integer }
          description: The groups that this node leads because a user chose it.
        placementTasks:
          type: array
          items: { $ref: '#/components/schemas/PlacementTask' }
          description: What automatic placement is doing or waiting for. Empty unless this node leads the controller.
        changingGroups:
          type: array
          items: { $ref: '#/components/schemas/GroupVoters' }
          description: The present voters of the groups whose replicas are moving.
        slowNodes:
          type: array
          items: { $ref: '#/components/schemas/SlowNode' }
          description: The nodes that this node has measured to be much slower than their peers.
    SlowNode:
      type: object
      required: [nodeId, cause, latencyMs, peerLatencyMs]
      properties:
        nodeId: { type: integer }
        cause: { type: string, enum: [DISK, LINKS, CPU, STALLED_READS] }
        latencyMs: { type: integer, description: 'The time of a sync or a read for a disk, and otherwise of a slow round trip.' }
        peerLatencyMs: { type: integer }
    GroupVoters:
      type: object
      required: [groupId, nodeIds]
      properties:
        groupId: { type: integer }
        nodeIds: { type: array, items: { type: integer } }
    PlacementTask:
      type: object
      required: [groupId, activity, reason, durationMs, isOverdue]
      properties:
        groupId: { type: integer }
        activity: { type: string, description: 'A text for people.' }
        reason: { type: string, description: 'Why the group waits, or an empty string.' }
        durationMs: { type: integer, format: int64 }
        isOverdue: { type: boolean, description: 'Whether a replica should be moving, and is not.' }
    StoreStatus:
      type: object
      required: [lasts, bytes, livePercent, cleanedBytes, freeBytes, littleBytes]
      properties:
        lasts: { type: boolean, description: 'Whether the data is on disk, and not only in memory.' }
        bytes: { type: integer, format: int64 }
        livePercent: { type: integer }
        cleanedBytes: { type: integer, format: int64 }
        freeBytes: { type: integer, format: int64 }
        littleBytes:
          type: integer
          format: int64
          description: The free space below which the store counts as full.
    ReplicaStatus:
      type: object
      required: [groupId, group, role, term, leaderId, commitIndex, lastApplied, lastLogIndex, firstLogIndex,
        logBytes, keys, peers]
      properties:
        groupId: { type: integer }
        group: { type: string }
        role: { type: string }
        term: { type: integer, format: int64 }
        leaderId: { type: integer, description: 'The node id of the leader, or 0 if it is unknown.' }
        commitIndex: { type: integer, format: int64 }
        lastApplied: { type: integer, format: int64 }
        lastLogIndex: { type: integer, format: int64 }
        firstLogIndex: { type: integer, format: int64 }
        logBytes: { type: integer, format: int64 }
        keys: { type: integer, format: int64 }
        peers:
          type: array
          items: { $ref: '#/components/schemas/PeerStatus' }
          description: The followers, if this replica leads.
    PeerStatus:
      type: object
      required: [nodeId, matchIndex, alive]
      properties:
        nodeId: { type: integer }
        matchIndex: { type: integer, format: int64 }
        alive: { type: boolean }
    ShardMap:
      type: object
      required: [revision, number, clusterId, shardGroups, movingTo, groups, nodes, steering]
      properties:
        revision: { type: integer, format: int64 }
        number: { type: integer, format: int64, description: 'The number of the configuration.' }
        clusterId: { type: string }
        shardGroups: { type: array, items: { type: integer }, description: 'The id of the group that owns each shard.' }
        movingTo:
          type: array
          items: { type: integer }
          description: The id of the group to which each shard is migrating, or 0.
        groups: { type: array, items: { $ref: '#/components/schemas/Group' } }
        nodes: { type: array, items: { $ref: '#/components/schemas/Node' } }
        steering: { $ref: '#/components/schemas/MigrationControl' }
    Group:
      type: object
      required: [groupId, name, nodeIds, leaderId, ring]
      properties:
        groupId: { type: integer, description: 'The id of the controller is 0.' }
        name: { type: string }
        nodeIds: { type: array, items: { type: integer } }
        leaderId: { type: integer, description: 'The node id of the leader, or 0 if it is unknown.' }
        ring:
          type: object
          nullable: true
          additionalProperties: true
          description: With ring placement, the controller's hash ring.
    Node:
      type: object
      required: [nodeId, name, host, port, zone]
      properties:
        nodeId: { type: integer }
        name: { type: string }
        host: { type: string }
        port: { type: integer }
        zone: { type: string }
    MigrationControl:
      type: object
      required: [paused, bytesPerS, pauseAt, phaseDelayMs]
      properties:
        paused: { type: boolean }
        bytesPerS: { type: integer, format: int64, description: 'The limit on the rate of copying, or 0.' }
        pauseAt: { type: string, nullable: true, description: 'The phase at which migrations pause.' }
        phaseDelayMs: { type: integer }
