/** Structured logging with secret redaction: JSON lines, or readable text on a terminal. */
export * from './logger.ts'
export * from './redact.ts'
