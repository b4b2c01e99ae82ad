/**
 * Interactive Raft lessons that run on a live cluster. {@link kvctl.cli.ui.lesson.LessonRunner} executes a lesson and
 * presents it through a {@link kvctl.cli.ui.lesson.LessonView}, in the terminal or in the web UI. The lessons are
 * defined in {@code lessons.txt} in the resources of this package.
 */
package kvctl.cli.ui.lesson;
