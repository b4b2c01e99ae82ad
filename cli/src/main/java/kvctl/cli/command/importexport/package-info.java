/**
 * {@code import} and {@code export}: keys and values in files of people and programs. {@code FormatDetector} finds out how a file
 * holds them, and {@code JsonEntries}, {@code CsvEntryReader} and {@code LineEntries} read one form each. What could be meant
 * in two ways is refused, with its place and the option that says which.
 */
package kvctl.cli.command.importexport;
