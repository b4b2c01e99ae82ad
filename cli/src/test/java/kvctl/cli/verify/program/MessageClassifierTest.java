package kvctl.cli.verify.program;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.Stream;
import kvctl.cli.verify.program.MessageClassifier.Kind;
import kvctl.cli.verify.program.MessageClassifier.Sample;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

final class MessageClassifierTest {
    private static final String REPLICATION = "a>b:append a>c:append b>a:appended c>a:appended";

    /** Learns from messages such as {@code a>b:vote}. A trailing {@code !} marks a message with in_reply_to. */
    private static @Nullable MessageClassifier learn(String startup, String steady) {
        List<Sample> samples = Stream.of((startup + " " + steady).split(" "))
                .map(text -> text.split("[>:]"))
                .map(parts -> new Sample(parts[0], parts[1], parts[2].replace("!", ""), parts[2].endsWith("!")))
                .toList();
        return MessageClassifier.learn(samples, startup.split(" ").length, 3);
    }

    @Test
    void votesSentToBothCandidatesAreNotMistakenForRequests() {
        MessageClassifier classifier =
                learn("a>b:ask a>c:ask b>a:ask b>c:ask c>a:vote c>b:vote " + REPLICATION, REPLICATION);

        assertThat(classifier.typesOf(Kind.VOTE_REQUEST)).containsExactly("ask");
        assertThat(classifier.typesOf(Kind.VOTE_REPLY)).containsExactly("vote");
        assertThat(classifier.typesOf(Kind.APPEND)).containsExactly("append");
        assertThat(classifier.classify("appended")).isEqualTo(Kind.OTHER);
    }

    @Test
    void recognizesPreVotesAndSeparateHeartbeatsAndIgnoresForwardedRequests() {
        MessageClassifier classifier = learn(
                "b>a:write a>b:error! a>b:pre a>c:pre b>a:pre_ok! a>b:ask a>c:ask b>a:ask_ok! a>b:beat a>c:beat",
                "b>a:write " + REPLICATION + " a>b:write_ok a>c:write_ok a>b:beat a>c:beat");

        assertThat(classifier.typesOf(Kind.VOTE_REQUEST)).containsExactly("ask", "pre");
        assertThat(classifier.typesOf(Kind.VOTE_REPLY)).containsExactly("ask_ok", "pre_ok");
        assertThat(classifier.typesOf(Kind.APPEND)).containsExactly("append", "beat");
    }

    @Test
    void trafficWithoutAnElectionOrWithOneTypeIsNotRecognized() {
        assertThat(learn(REPLICATION, REPLICATION)).isNull();
        assertThat(learn("a>b:raft a>c:raft b>a:raft", "a>b:raft a>c:raft")).isNull();
        assertThat(learn("b>a:write a>b:write_ok!", "c>a:read a>c:read_ok!")).isNull();
    }

    @Test
    void electionDuringTheObservationYieldsNoClassifier() {
        String election = "a>b:ask a>c:ask b>a:vote ";

        assertThat(learn(election + REPLICATION, election + REPLICATION)).isNull();
    }
}
