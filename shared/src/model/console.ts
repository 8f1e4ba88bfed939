/** Limits of VM console sessions. */

/** The most input that one WriteConsole call accepts. */
export const MAX_CONSOLE_INPUT_BYTES = 65_536
