package kvctl.node.resp;

import static java.nio.charset.StandardCharsets.UTF_8;

import kvctl.node.auth.AccessPolicy;
import kvctl.node.gateway.ClusterView;
import kvctl.node.resp.command.RedisCommand;
import kvctl.node.resp.command.Reply;
import org.jspecify.annotations.Nullable;

/**
 * Implements the Redis commands that concern the connection itself, such as {@code HELLO}, {@code AUTH},
 * {@code SELECT}, {@code CLIENT} and {@code PING}.
 */
final class ConnectionCommands {
    private static final String NO_PASSWORD_ERROR =
            "ERR AUTH <password> called without any password configured for the default"
                    + " user. Are you sure your configuration is correct?";
    private static final String WRONG_PASSWORD_ERROR = "WRONGPASS invalid username-password pair or user is disabled.";
    private static final String SYNTAX_ERROR = "ERR syntax error";

    /** Limit on client and library names, which stay in memory for the lifetime of the connection (HAZARDS A1). */
    private static final int MAX_NAME_BYTES = 128;

    private static final Reply NAME_TOO_LONG = Reply.error("ERR a name has at most " + MAX_NAME_BYTES + " bytes");

    private final ClusterView cluster;
    private final RespSession session;

    ConnectionCommands(ClusterView cluster, RespSession session) {
        this.cluster = cluster;
        this.session = session;
    }

    Reply run(RedisCommand command, byte[][] args) {
        return switch (command) {
            case PING ->
                args.length > 2
                        ? Reply.wrongArgCountError(command)
                        : args.length == 1 ? out -> out.writeSimpleString("PONG") : Reply.ofBulkString(args[1]);
            case ECHO -> Reply.ofBulkString(args[1]);
            case HELLO -> handleHello(args);
            case AUTH ->
                args.length > 3
                        ? Reply.error(SYNTAX_ERROR)
                        : authenticate(args.length == 3 ? args[1] : null, args[args.length - 1]);
            case SELECT -> {
                session.selectedInvalidDatabase = args[1].length != 1 || args[1][0] != '0';
                yield session.selectedInvalidDatabase ? RespSession.INVALID_DATABASE_ERROR : Reply.OK;
            }
            case CLIENT -> handleClient(args);
            case RESET -> {
                session.reset();
                yield out -> out.writeSimpleString("RESET");
            }
            case READONLY, READWRITE -> {
                session.readOnly = command == RedisCommand.READONLY;
                yield Reply.OK;
            }
            case TIME -> ServerCommands.handleTime();
            case ASKING, QUIT, UNWATCH -> Reply.OK;
            default -> throw new IllegalArgumentException("not a connection command: " + command);
        };
    }

    /**
     * Authenticates the session with a token. If data access needs no token, an unknown password gets the same reply as
     * from a Redis server without a password, so that clients configured with one can continue.
     *
     * @param user the user name, or null if only a password was sent
     */
    private Reply authenticate(byte @Nullable [] user, byte[] token) {
        AccessPolicy access = session.access;
        AccessPolicy.Role role =
                access == AccessPolicy.OPEN ? AccessPolicy.Role.NOBODY : access.roleOf(new String(token, UTF_8));
        if (role != AccessPolicy.Role.NOBODY) {
            session.role = role;
            return Reply.OK;
        }
        if (access.roleOf("") == AccessPolicy.Role.NOBODY) {
            return Reply.error(WRONG_PASSWORD_ERROR);
        }
        return user != null && new String(user, UTF_8).equals("default") ? Reply.OK : Reply.error(NO_PASSWORD_ERROR);
    }

    private Reply handleHello(byte[][] args) {
        boolean isResp3 = session.isResp3;
        if (args.length > 1) {
            String version = new String(args[1], UTF_8);
            if (!version.equals("2") && !version.equals("3")) {
                return Reply.error("NOPROTO unsupported protocol version");
            }
            isResp3 = version.equals("3");
        }
        String name = session.name;
        for (int i = 2; i < args.length; i++) {
            String option = RedisCommand.toUpperCase(args[i]);
            if (option.equals("AUTH") && i + 2 < args.length) {
                Reply reply = authenticate(args[i + 1], args[i + 2]);
                if (reply != Reply.OK) {
                    return reply;
                }
                i += 2;
            } else if (option.equals("SETNAME") && i + 1 < args.length) {
                if (args[++i].length > MAX_NAME_BYTES) {
                    return NAME_TOO_LONG;
                }
                name = new String(args[i], UTF_8);
            } else {
                return Reply.error(
                        "ERR Syntax error in HELLO option '" + RespDispatcher.truncateForError(args[i]) + "'");
            }
        }
        if (session.role == AccessPolicy.Role.NOBODY) {
            return Reply.error("NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO"
                    + " <proto> AUTH <user> <pass> option can be used to authenticate the client and select the RESP"
                    + " protocol version at the same time");
        }
        session.isResp3 = isResp3;
        session.name = name;
        boolean isClusterMode = !ClusterCommands.isProxyMode(cluster);
        boolean replica = ClusterCommands.masterIdOfThisNode(cluster) != 0;
        return out -> {
            out.writeMapHeader(7);
            out.writeUtf8BulkString("server");
            out.writeUtf8BulkString("redis");
            out.writeUtf8BulkString("version");
            out.writeUtf8BulkString(ServerCommands.REDIS_VERSION);
            out.writeUtf8BulkString("proto");
            out.writeInteger(session.isResp3 ? 3 : 2);
            out.writeUtf8BulkString("id");
            out.writeInteger(session.id);
            out.writeUtf8BulkString("mode");
            out.writeUtf8BulkString(isClusterMode ? "cluster" : "standalone");
            out.writeUtf8BulkString("role");
            out.writeUtf8BulkString(replica ? "replica" : "master");
            out.writeUtf8BulkString("modules");
            out.writeArrayHeader(0);
        };
    }

    private Reply handleClient(byte[][] args) {
        String subcommand = RedisCommand.toUpperCase(args[1]);
        if (subcommand.startsWith("SET") && args[args.length - 1].length > MAX_NAME_BYTES) {
            return NAME_TOO_LONG;
        }
        return switch (subcommand + "/" + args.length) {
            case "ID/2" -> Reply.ofInteger(session.id);
            case "GETNAME/2" -> session.name.isEmpty() ? Reply.NIL : Reply.ofUtf8BulkString(session.name);
            case "SETNAME/3" -> {
                String name = new String(args[2], UTF_8);
                if (name.chars().anyMatch(c -> c <= ' ')) {
                    yield Reply.error("ERR Client names cannot contain spaces, newlines or special characters.");
                }
                session.name = name;
                yield Reply.OK;
            }
            case "SETINFO/4" -> setLibraryInfo(args[2], new String(args[3], UTF_8));
            case "INFO/2" ->
                Reply.ofUtf8BulkString(
                        ("id=%d addr=%s name=%s age=0 idle=0 flags=N db=0 sub=0 psub=0 ssub=0 multi=-1 qbuf=0 qbuf-free=0"
                                        + " argv-mem=0 obl=0 oll=0 omem=0 tot-mem=0 events=r cmd=client|info user=default resp=%d"
                                        + " lib-name=%s lib-ver=%s\n")
                                .formatted(
                                        session.id,
                                        session.address,
                                        session.name,
                                        session.isResp3 ? 3 : 2,
                                        session.library,
                                        session.libraryVersion));
            case "NO-EVICT/3", "NO-TOUCH/3" -> Reply.OK;
            case "TRACKING/4" ->
                // CLIENT TRACKING ON OPTIN is safe to accept: it tracks no keys without CLIENT CACHING, which this
                // server rejects.
                RedisCommand.toUpperCase(args[2]).equals("ON")
                                && RedisCommand.toUpperCase(args[3]).equals("OPTIN")
                        ? Reply.OK
                        : unknownSubcommandError("client", args[1]);
            default -> unknownSubcommandError("client", args[1]);
        };
    }

    private Reply setLibraryInfo(byte[] attribute, String value) {
        switch (RedisCommand.toUpperCase(attribute)) {
            case "LIB-NAME" -> session.library = value;
            case "LIB-VER" -> session.libraryVersion = value;
            default -> {
                return Reply.error("ERR Unrecognized option '" + RespDispatcher.truncateForError(attribute) + "'");
            }
        }
        return Reply.OK;
    }

    /** Returns the error for an unknown subcommand, worded as in Redis. */
    static Reply unknownSubcommandError(String commandName, byte[] subcommand) {
        return Reply.error("ERR unknown subcommand or wrong number of arguments for '"
                + RespDispatcher.truncateForError(subcommand) + "'. Try COMMAND DOCS " + commandName + ".");
    }
}
