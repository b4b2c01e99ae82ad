package kvctl.raft;

import java.util.random.RandomGenerator;

/** How long a replica waits for a leader before it stands for election (paper §5.2). */
public interface ElectionJitter {
    /** @param most exclusive */
    int draw(int least, int most);

    /** The replica has waited so long, or hears another leader: from now on it waits as long as others do on average. */
    default void anew() {}

    /**
     * For several replicas of a node, which draw alike until there is another leader. So they are first, or not, in all groups that lose
     * their leader together, and these get the same one again. Where all nodes share a machine, one that leads all groups does the
     * work of several with half the processor time, since there is more to do in each of its turns.
     */
    static ElectionJitter shared(RandomGenerator random) {
        return new ElectionJitter() {
            private double share = random.nextDouble();

            @Override
            public int draw(int least, int most) {
                return least + (int) (share * (most - least));
            }

            @Override
            public void anew() {
                share = random.nextDouble();
            }
        };
    }
}
