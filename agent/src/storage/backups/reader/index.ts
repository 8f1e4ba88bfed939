/**
 * Reads backups in a process of its own: `keelson-agent read-backup`. A hung share then blocks none
 * of the agent's threads, and the memory of a restore is freed with it.
 */
export { type ReaderEvent, runReader } from './client.ts'
export { serveReaderRequest } from './main.ts'
