package kvctl.platform;

/** The kinds of operating system that kvctl distinguishes. */
public enum OperatingSystem {
    LINUX,
    /** A POSIX system without Linux's extensions, such as macOS. */
    POSIX,
    WINDOWS;

    /** The system property whose value {@code posix} makes kvctl ignore Linux's extensions, so that tests cover macOS's code. */
    public static final String PROPERTY = "kvctl.platform";

    public static final String NAME = System.getProperty("os.name", "");
    public static final OperatingSystem CURRENT = detect();
    public static final boolean IS_WINDOWS = CURRENT == WINDOWS;

    private static OperatingSystem detect() {
        if (NAME.startsWith("Windows")) {
            return WINDOWS;
        }
        return NAME.equals("Linux") && !"posix".equals(System.getProperty(PROPERTY)) ? LINUX : POSIX;
    }
}
