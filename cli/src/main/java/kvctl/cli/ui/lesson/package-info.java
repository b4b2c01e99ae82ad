/**
 * Lessons on the running cluster. {@link kvctl.cli.ui.lesson.LessonRunner} gives one to an {@link kvctl.cli.ui.lesson.LessonView}, in the
 * terminal or on the page. The lessons stand in {@code lessons.txt} in the resources of this package.
 */
package kvctl.cli.ui.lesson;
