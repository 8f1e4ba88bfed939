/** Reads the user's text, YAML and JSON files in any common encoding. */
export * from './document.ts'
export * from './download.ts'
export * from './text.ts'
