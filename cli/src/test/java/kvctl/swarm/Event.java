package kvctl.swarm;

import kvctl.protocol.KeyEvent;

/** A change or a message, in a form that does not depend on the protocol that delivers it. */
record Event(KeyEvent.Kind kind, String key, String value) {
    @Override
    public String toString() {
        return kind.word() + " " + key + (value.isEmpty() ? "" : "=" + value);
    }
}
