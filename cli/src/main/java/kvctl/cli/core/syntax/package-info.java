/**
 * The words of a command line. {@code CommandTable} lists all commands, by name, with what others have to know of each.
 * {@code Tokenizer} splits a line into words, {@code Words} writes them so that they can be typed again, and finds the one that was
 * meant.
 */
package kvctl.cli.core.syntax;
