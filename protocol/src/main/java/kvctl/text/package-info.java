/**
 * Utilities for user-facing text: tolerant decoding of files and typed input, descriptions of input that cannot be
 * interpreted, and the errors and exit codes of failed commands.
 */
package kvctl.text;
