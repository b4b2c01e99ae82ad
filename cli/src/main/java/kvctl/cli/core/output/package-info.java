/**
 * What users see: results in every format ({@code Rows}), tables, JSON, pages, colours; keys and durations as they are
 * written and read; errors with their exit codes.
 */
package kvctl.cli.core.output;
