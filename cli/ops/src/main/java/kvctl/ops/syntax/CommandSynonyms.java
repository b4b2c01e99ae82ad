package kvctl.ops.syntax;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.function.BiPredicate;
import java.util.stream.Stream;
import kvctl.text.Suggestion;
import kvctl.text.Text;
import org.jspecify.annotations.Nullable;

/**
 * The table of command lines that users guess or know from other tools. A guess that is unambiguous and harmless is
 * rewritten to the kvctl command. Any other guess only gets a hint. A rule applies only to a command line that the
 * parser rejects, so no rule can change the meaning of a valid command.
 */
public final class CommandSynonyms {
    /**
     * The rules, of which the first that matches applies:
     *
     * <pre>
     *   pattern = the command that runs instead
     *   pattern ~ the command that the error suggests
     *   pattern ? the hint of the error, with commands in braces and NAME for $1, or nothing to suppress the
     *             spelling suggestion
     * </pre>
     *
     * <p>A pattern matches the first arguments in any case, and the remaining arguments are kept. {@code a|b} matches
     * either word, and {@code .} requires that no operand follows. {@code *} matches any operand, and {@code #} a
     * number, each with the suffix that follows it. They are inserted for {@code $1}, {@code $2} and {@code $3}, and
     * the last other word for {@code $0}. An option at the end of a pattern matches anywhere before
     * {@code --}, and is replaced in place.
     */
    private static final String TABLE = """
            --json = -o json
            --csv = -o csv
            --format|--write-out = -o
            --endpoint|--endpoints|--context = -c

            bench --for = bench --duration
            --duration = --for
            join --dry-run = join --plan
            leave --dry-run = leave --plan
            move --dry-run = move --plan
            rebalance --dry-run = rebalance --plan
            replica add --dry-run = replica add --plan
            replica remove --dry-run = replica remove --plan
            replica move --dry-run = replica move --plan
            nemesis run --dry-run = nemesis run --plan
            cluster up --plan = cluster up --dry-run
            cluster clean --plan = cluster clean --dry-run
            import --plan = import --dry-run
            start --no-wait = start --wait 0
            restart --no-wait = restart --wait 0
            mend --no-wait = mend --wait 0
            cluster up --no-wait = cluster up --wait 0
            log --limit = log -n
            timeline --limit = timeline -n
            cluster logs --limit = cluster logs -n
            scan -n = scan --limit
            watch -n|--limit = watch --count
            kill|stop|pause|slow --for ? this lasts until you undo it: {mend}; for a fault that ends by itself: {isolate NODE --for 10s}

            up|down|logs|use = cluster $0
            serve|launch = cluster up
            apply = cluster up --detach
            shutdown|halt ~ cluster down
            clusters . = cluster list
            clusters = cluster
            switch|connect = cluster use
            tail = cluster logs
            run|create *.yaml|*.yml = cluster up $1
            create|new cluster = cluster create
            cluster create|new *.yaml|*.yml = cluster up $1
            cluster create|new * = cluster up --name $1
            cluster start|run|create|new = cluster up
            cluster apply = apply
            cluster stop|halt|shutdown = cluster down
            cluster ls = cluster list
            cluster switch|select = cluster use
            cluster log|tail = cluster logs
            cluster ps = cluster status
            cluster info|nodes|members|health|show|describe = status
            cluster clear|purge|delete|rm|remove|destroy * ? to stop it and keep its data: {cluster down NAME}; to delete its data too, add --purge
            cluster down * -v|--volumes|--delete|--rm ? to delete the data too: {cluster down NAME --purge}
            cluster clear|purge|delete|rm|remove|destroy ? to stop it and keep its data: {cluster down}; to delete its data too, add --purge
            cluster down -v|--volumes|--delete|--rm ? to delete the data too: {cluster down --purge}
            cluster up -n = cluster up --nodes
            cluster up --port = cluster up --base-port
            cluster up --config|--topology = cluster up --file
            cluster up --background|--daemon = cluster up --detach
            cluster logs -f = cluster logs --follow
            cluster logs --tail|--lines = cluster logs -n
            run -f|--file = -f
            start|run . ? to start a cluster: {cluster up}; to start a stopped node: {start NODE}; to run a script: {-f FILE}
            stop . ? to stop the cluster: {cluster down}; to stop one node: {stop NODE}
            init = topology init
            yaml|config . = topology --help
            topology new|create|generate = topology init
            topology example|sample|template = topology init -
            topology validate|check -f|--file = topology validate
            topology validate|check * = cluster up --dry-run --file $1
            topology show|status = status
            run check|nemesis = $0 run
            run bench|benchmark = bench
            bench run|start = bench
            benchmark = bench
            run|source * = -f $1
            *.kv = -f $1
            shell|console = repl
            ver = version
            man|usage = help
            lessons|tutorial = lesson

            set|write = put
            insert ~ put
            setnx * * = put $1 $2 --if-version 0
            setex * # * = put $1 $3 --ttl $2s
            psetex * # * = put $1 $3 --ttl $2ms
            put * * nx = put $1 $2 --if-version 0
            put * * ex|ttl # = put $1 $2 --ttl $3s
            put * * px # = put $1 $2 --ttl $3ms
            put * * ex|ttl #ms|#s|#m|#h = put $1 $2 --ttl $3
            put|append * * nx|xx|get|keepttl . ? the options of the Redis command SET do not apply here: {help put}
            put|append * * ex|px|exat|pxat # ? the options of the Redis command SET do not apply here: {help put}
            put --expire|--expires = put --ttl
            mset ? run one 'put' for each key; for keys of one shard, see also: {help txn}
            read|cat|mget = get
            exists ~ get
            get --prefix = scan
            get --stale = get --read stale
            get --consistency = get --read
            incrby|increment = incr
            decr|decrby|decrement * # = incr $1 -$2
            decr|decrement * = incr $1 -1
            expire * # ~ ttl $1 $2s
            pexpire * # ~ ttl $1 $2ms
            expire|pexpire|pttl ~ ttl
            multi|exec|begin ~ txn
            dbsize|count = scan --count
            dump = export
            export -f|--file = export --out
            import -f|--file = import
            backup save|create * = backup $1
            backup -f|--file|--out = backup
            checkpoints . = checkpoint list
            checkpoint ls = checkpoint list
            checkpoint create|new = checkpoint save
            save checkpoint = checkpoint save

            list|ls|show|describe node|nodes|members|group|groups|replicas|leader|leaders|cluster|status = status
            list|ls|show|describe keys|shards|faults|migrations|clusters|checkpoints|lessons = $0
            list . ? for keys: {scan}; for nodes: {status}; for clusters: {cluster list}
            list|ls|dir = scan
            find|search|grep ? for keys: {keys --match PATTERN}; for values: {scan} | grep TEXT
            nodes|member|members|group|groups|replicas|leader|leaders|endpoint . = status
            nodes|member|members = node
            groups = group
            replicas = replica
            node|group|replica|endpoint list|ls|status|health . = status
            node|group status|show|info|describe * = status
            status cluster|nodes|groups|all = status
            ps|info|state|stat|stats|health|healthy|ping|cluster-info = status
            diagnose|checkup = doctor
            browser|gui|page|web|dashboard = ui
            subscribe|follow = watch
            events = timeline
            timeline -f = timeline --follow
            log -f = log --follow
            where|which = locate
            partitions|slots|regions ~ shards
            shard . = shards
            shard|shards list|ls|show|status|map . = shards

            node kill|stop|start|restart|pause|resume|isolate|logs = $0
            crash = kill
            revive = start
            reboot = restart
            freeze|suspend = pause
            unpause|unfreeze = resume
            disconnect = isolate
            latency|lag = delay
            slow * * = delay $1 $2
            fault|faults list|ls|show|status = faults
            fault|faults clear|heal = heal
            reconnect|unisolate|unpartition = heal
            fix|recover = mend
            repair|reset|undo ~ mend

            add|create|new node|nodes|member = node add
            add|create|new replica|replicas = replica add
            add|create|new group|groups = join
            add-node = node add
            add-group = join
            node create|new|join = node add
            group add|create|new|join = join
            join --nodes = join
            remove group|groups = leave
            group remove|leave = leave
            remove-group = leave
            shard|shards move = move
            move shard * * = move $1 $2
            move * to * = move $1 $2
            move --to = move
            leader transfer|move = transfer
            transfer-leader|move-leader = transfer
            transfer leader|leadership * * = transfer $1 $2
            transfer * to * = transfer $1 $2
            transfer --to = transfer
            transfer * . ? name the group first, and then the node: {transfer GROUP NODE}
            migrate|migration status|list = migrations
            balance = rebalance
            reshard|scale ? to add a group: {join GROUP NODE NODE NODE}; to remove one: {leave GROUP}; to add a node: {node add NAME}
            elect|election ? to elect one of your own processes, in a system shell: {lock NAME -- COMMAND}; to change the leader of a group: {transfer GROUP NODE}
            add * ? for a node: {node add NAME}; for a group: {join NAME NODE NODE NODE}; for a key: {put NAME VALUE}

            remove|rm|del node|nodes|member ~ node remove
            remove-node ~ node remove
            node rm|del|delete ~ node remove
            remove|rm|del replica|replicas ~ replica remove
            rm|del group|groups ~ leave
            group rm|del|delete ~ leave
            checkpoint rm|remove|del ~ checkpoint delete
            remove * ? for a group: {leave NAME}; for a node: {node remove NAME}; for a key: {delete NAME}
            del|rm|remove|unset|unlink ~ delete
            nemesis stat|stats|state ?
            clear|head|heap|lease|mode|more|parse|step ?
            """;

    /** The limit on the number of rules that are applied to one command line, one after the other. */
    private static final int MAX_REWRITES = 8;

    private static final List<Rule> RULES = new ArrayList<>();

    static {
        for (String line : TABLE.split("\n")) {
            if (!line.isEmpty()) {
                RULES.add(Rule.parse(List.of(line.split(" "))));
            }
        }
    }

    /**
     * The advice for a guess that is not accepted.
     *
     * @param command the name of the command that was probably meant, or null if there is none or more than one
     * @param hint the hint, or null if there is none
     */
    public record Advice(@Nullable String command, @Nullable CharSequence hint) {}

    private CommandSynonyms() {}

    /**
     * Returns the command line with all accepted guesses replaced.
     *
     * @param isRejected whether the parser rejects a command line; if the second argument is not null, whether it
     *     rejects that option
     */
    public static String[] resolve(String[] args, BiPredicate<String[], @Nullable String> isRejected) {
        String[] current = args;
        for (int i = 0; i < MAX_REWRITES; i++) {
            String[] next = rewriteOnce(current, isRejected);
            if (next == null) {
                break;
            }
            current = next;
        }
        return current;
    }

    private static String @Nullable [] rewriteOnce(String[] args, BiPredicate<String[], @Nullable String> isRejected) {
        int start = CommandTable.indexOfCommand(args);
        String name = start < args.length ? args[start].toLowerCase(Locale.ROOT) : "";
        if (CommandTable.isTopLevelCommand(name) && !name.equals(args[start])) {
            String[] lowerCase = args.clone();
            lowerCase[start] = name;
            return lowerCase;
        }
        for (Rule rule : RULES) {
            Match match = rule.match(List.of(args), start);
            if (match != null && isRejected.test(args, match.option())) {
                return rule.operator().equals("=") ? match.rewrite().toArray(String[]::new) : null;
            }
        }
        return null;
    }

    /** Returns the single words that run a command in place of its name. */
    public static List<String> synonymsOf(CommandInfo command) {
        return RULES.stream()
                .filter(rule -> rule.operator().equals("=") && rule.pattern().size() == 1)
                .filter(rule -> CommandTable.lookup(rule.result().toArray(String[]::new)) == command)
                .flatMap(rule -> Stream.of(rule.pattern().getFirst().split("\\|")))
                .toList();
    }

    /** Returns the advice for a command line that the parser has rejected, or null if the table has none. */
    public static @Nullable Advice findAdvice(List<String> args) {
        int start = CommandTable.indexOfCommand(args.toArray(String[]::new));
        for (Rule rule : RULES) {
            Match match = rule.operator().equals("=") ? null : rule.match(args, start);
            if (match != null && rule.operator().equals("~")) {
                String command = CommandTable.lookup(rule.result().toArray(String[]::new))
                        .fullName();
                return new Advice(command, rule.pattern().size() == 1 ? null : match.formatLine());
            } else if (match != null) {
                return new Advice(null, rule.result().isEmpty() ? null : match.formatHint());
            }
        }
        return null;
    }

    /** One line of the table. */
    private record Rule(List<String> pattern, String operator, List<String> result) {
        static Rule parse(List<String> words) {
            int at = 0;
            while (!List.of("=", "~", "?").contains(words.get(at))) {
                at++;
            }
            return new Rule(words.subList(0, at), words.get(at), words.subList(at + 1, words.size()));
        }

        @Nullable
        Match match(List<String> args, int start) {
            List<String> captured = new ArrayList<>(List.of(""));
            int next = start;
            for (String word : pattern) {
                if (word.startsWith("-")) {
                    return matchOption(word, args, start, next);
                }
                boolean isOperand = next < args.size() && !args.get(next).startsWith("-");
                if (word.equals(".") ? isOperand : !isOperand || !matches(word, args.get(next))) {
                    return null;
                } else if (word.startsWith("*") || word.startsWith("#")) {
                    captured.add(args.get(next++));
                } else if (!word.equals(".")) {
                    captured.set(0, args.get(next++).toLowerCase(Locale.ROOT));
                }
            }
            return new Match(this, args.subList(0, start), captured, args.subList(next, args.size()), -1);
        }

        private @Nullable Match matchOption(String names, List<String> args, int start, int next) {
            for (int i = next; i < args.size() && !args.get(i).equals("--"); i++) {
                if (args.get(i).startsWith("-")
                        && List.of(names.split("\\|")).contains(args.get(i).split("=")[0])) {
                    return new Match(
                            this, args.subList(0, start), List.of(), args.subList(next, args.size()), i - next);
                }
            }
            return null;
        }

        /** Compares without copying the argument, which may have megabytes and is compared with every rule. */
        private static boolean matches(String word, String arg) {
            for (String each : word.split("\\|")) {
                int suffixLength = each.length() - 1;
                if (each.startsWith("#")
                        ? arg.matches("(?i)[0-9]+" + each.substring(1))
                        : each.startsWith("*")
                                ? arg.regionMatches(true, arg.length() - suffixLength, each, 1, suffixLength)
                                : each.equalsIgnoreCase(arg)) {
                    return true;
                }
            }
            return false;
        }
    }

    /**
     * A command line that matches a rule.
     *
     * @param before the global options before the command
     * @param captured the text for {@code $0}, {@code $1} and so on
     * @param rest the arguments after those that the pattern's words matched
     * @param optionIndex the index in {@code rest} of the option that the pattern matched, or -1
     */
    private record Match(Rule rule, List<String> before, List<String> captured, List<String> rest, int optionIndex) {
        @Nullable
        String option() {
            return optionIndex < 0 ? null : rest.get(optionIndex).split("=")[0];
        }

        /** Returns the new arguments. New options follow the remaining operands, which another rule may then match. */
        List<String> rewrite() {
            List<String> line = new ArrayList<>(before);
            List<String> options = new ArrayList<>();
            for (String word : rule.result()) {
                (word.startsWith("-") || !options.isEmpty() ? options : line).add(substitute(word));
            }
            List<String> remaining = new ArrayList<>(rest);
            if (optionIndex < 0) {
                remaining.addAll(rest.contains("--") ? rest.indexOf("--") : rest.size(), options);
            } else {
                String[] nameAndValue = remaining.remove(optionIndex).split("=", 2);
                options.addAll(List.of(nameAndValue).subList(1, nameAndValue.length));
                remaining.addAll(optionIndex, options);
            }
            line.addAll(remaining);
            return line;
        }

        private String substitute(String word) {
            int at = word.indexOf('$');
            return at < 0
                    ? word
                    : word.substring(0, at) + captured.get(word.charAt(at + 1) - '0') + word.substring(at + 2);
        }

        Suggestion formatLine() {
            return Suggestion.of("", rewrite());
        }

        /** Returns the rule's hint, with each alternative on its own line. */
        Text formatHint() {
            String[] parts = String.join(" ", rule.result()).replace("; ", "\n").split("[{}]", -1);
            String name = captured.size() < 2 ? "NAME" : captured.get(1);
            Text.Builder hint = Text.builder().add(parts[0]);
            for (int i = 1; i < parts.length; i += 2) {
                List<String> words = new ArrayList<>(List.of(parts[i].split(" ")));
                words.replaceAll(word -> word.equals("NAME") ? name : word);
                hint.add(Suggestion.of("", before, words), parts[i + 1]);
            }
            return hint.build();
        }
    }
}
