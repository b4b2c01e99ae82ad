package kvctl.node.resp;

import static java.nio.charset.StandardCharsets.UTF_8;

import kvctl.node.auth.Access;
import kvctl.node.net.Gateway;
import kvctl.node.resp.command.RedisCommand;
import kvctl.node.resp.command.Reply;

/**
 * Implements the Redis commands that concern the connection itself, such as {@code HELLO}, {@code AUTH},
 * {@code SELECT}, {@code CLIENT} and {@code PING}.
 */
final class ConnectionCommands {
    private static final String NO_PASSWORD =
            "ERR AUTH <password> called without any password configured for the default"
                    + " user. Are you sure your configuration is correct?";
    private static final String WRONG = "WRONGPASS invalid username-password pair or user is disabled.";
    private static final String SYNTAX = "ERR syntax error";

    /** Limit on client and library names, which stay in memory for the lifetime of the connection (HAZARDS A1). */
    private static final int NAME_MAX_BYTES = 128;

    private static final Reply TOO_LONG = Reply.error("ERR a name has at most " + NAME_MAX_BYTES + " bytes");

    private final Gateway node;
    private final RespSession caller;

    ConnectionCommands(Gateway node, RespSession caller) {
        this.node = node;
        this.caller = caller;
    }

    Reply run(RedisCommand verb, byte[][] words) {
        return switch (verb) {
            case PING ->
                words.length > 2
                        ? Reply.wrongNumber(verb)
                        : words.length == 1 ? out -> out.simple("PONG") : Reply.bulk(words[1]);
            case ECHO -> Reply.bulk(words[1]);
            case HELLO -> hello(words);
            case AUTH ->
                words.length > 3
                        ? Reply.error(SYNTAX)
                        : auth(words.length == 3 ? words[1] : null, words[words.length - 1]);
            case SELECT -> {
                caller.wantsOtherDatabase = words[1].length != 1 || words[1][0] != '0';
                yield caller.wantsOtherDatabase ? RespSession.NO_DATABASE : Reply.OK;
            }
            case CLIENT -> client(words);
            case RESET -> {
                caller.reset();
                yield out -> out.simple("RESET");
            }
            case READONLY, READWRITE -> {
                caller.readOnly = verb == RedisCommand.READONLY;
                yield Reply.OK;
            }
            case TIME -> ServerCommands.time();
            case ASKING, QUIT, UNWATCH -> Reply.OK;
            default -> throw new IllegalArgumentException("not about a connection: " + verb);
        };
    }

    /**
     * Authenticates the session with a token. If data access needs no token, an unknown password gets the same reply as
     * from a Redis server without a password, so that clients configured with one can continue.
     *
     * @param user the user name, or null if only a password was sent
     */
    private Reply auth(byte[] user, byte[] token) {
        Access access = node.access();
        Access.Role role = access == Access.OPEN ? Access.Role.NOBODY : access.roleOf(new String(token, UTF_8));
        if (role != Access.Role.NOBODY) {
            caller.role = role;
            return Reply.OK;
        }
        if (access.roleOf("") == Access.Role.NOBODY) {
            return Reply.error(WRONG);
        }
        return user != null && new String(user, UTF_8).equals("default") ? Reply.OK : Reply.error(NO_PASSWORD);
    }

    private Reply hello(byte[][] words) {
        boolean three = caller.three;
        if (words.length > 1) {
            String version = new String(words[1], UTF_8);
            if (!version.equals("2") && !version.equals("3")) {
                return Reply.error("NOPROTO unsupported protocol version");
            }
            three = version.equals("3");
        }
        String name = caller.name;
        for (int i = 2; i < words.length; i++) {
            String option = RedisCommand.upper(words[i]);
            if (option.equals("AUTH") && i + 2 < words.length) {
                Reply reply = auth(words[i + 1], words[i + 2]);
                if (reply != Reply.OK) {
                    return reply;
                }
                i += 2;
            } else if (option.equals("SETNAME") && i + 1 < words.length) {
                if (words[++i].length > NAME_MAX_BYTES) {
                    return TOO_LONG;
                }
                name = new String(words[i], UTF_8);
            } else {
                return Reply.error("ERR Syntax error in HELLO option '" + RespDispatcher.shown(words[i]) + "'");
            }
        }
        if (caller.role == Access.Role.NOBODY) {
            return Reply.error("NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO"
                    + " <proto> AUTH <user> <pass> option can be used to authenticate the client and select the RESP"
                    + " protocol version at the same time");
        }
        caller.three = three;
        caller.name = name;
        boolean cluster = !ClusterCommands.isProxy(node);
        boolean replica = ClusterCommands.master(node) != 0;
        return out -> {
            out.map(7);
            out.text("server");
            out.text("redis");
            out.text("version");
            out.text(ServerCommands.REDIS_VERSION);
            out.text("proto");
            out.number(caller.three ? 3 : 2);
            out.text("id");
            out.number(caller.id);
            out.text("mode");
            out.text(cluster ? "cluster" : "standalone");
            out.text("role");
            out.text(replica ? "replica" : "master");
            out.text("modules");
            out.array(0);
        };
    }

    private Reply client(byte[][] words) {
        String what = RedisCommand.upper(words[1]);
        if (what.startsWith("SET") && words[words.length - 1].length > NAME_MAX_BYTES) {
            return TOO_LONG;
        }
        return switch (what + "/" + words.length) {
            case "ID/2" -> Reply.number(caller.id);
            case "GETNAME/2" -> caller.name.isEmpty() ? Reply.NIL : Reply.text(caller.name);
            case "SETNAME/3" -> {
                String name = new String(words[2], UTF_8);
                if (name.chars().anyMatch(c -> c <= ' ')) {
                    yield Reply.error("ERR Client names cannot contain spaces, newlines or special characters.");
                }
                caller.name = name;
                yield Reply.OK;
            }
            case "SETINFO/4" -> setInfo(words[2], new String(words[3], UTF_8));
            case "INFO/2" ->
                Reply.text(
                        ("id=%d addr=%s name=%s age=0 idle=0 flags=N db=0 sub=0 psub=0 ssub=0 multi=-1 qbuf=0 qbuf-free=0"
                                        + " argv-mem=0 obl=0 oll=0 omem=0 tot-mem=0 events=r cmd=client|info user=default resp=%d"
                                        + " lib-name=%s lib-ver=%s\n")
                                .formatted(
                                        caller.id,
                                        caller.address,
                                        caller.name,
                                        caller.three ? 3 : 2,
                                        caller.library,
                                        caller.libraryVersion));
            case "NO-EVICT/3", "NO-TOUCH/3" -> Reply.OK;
            case "TRACKING/4" -> // OPTIN tracks nothing without CLIENT CACHING, which is rejected.
                RedisCommand.upper(words[2]).equals("ON")
                                && RedisCommand.upper(words[3]).equals("OPTIN")
                        ? Reply.OK
                        : unknownPart("client", words[1]);
            default -> unknownPart("client", words[1]);
        };
    }

    private Reply setInfo(byte[] what, String value) {
        switch (RedisCommand.upper(what)) {
            case "LIB-NAME" -> caller.library = value;
            case "LIB-VER" -> caller.libraryVersion = value;
            default -> {
                return Reply.error("ERR Unrecognized option '" + RespDispatcher.shown(what) + "'");
            }
        }
        return Reply.OK;
    }

    /** Returns the error for an unknown subcommand, worded as in Redis. */
    static Reply unknownPart(String command, byte[] part) {
        return Reply.error("ERR unknown subcommand or wrong number of arguments for '" + RespDispatcher.shown(part)
                + "'. Try COMMAND DOCS " + command + ".");
    }
}
