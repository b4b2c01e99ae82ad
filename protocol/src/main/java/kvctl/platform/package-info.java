/** The differences between operating systems that concern files. This package is internal, and depends only on the JDK. */
package kvctl.platform;
