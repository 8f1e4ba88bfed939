/** Names the files of a node's archive. */

/** Within the agent's data directory. */
export const ARCHIVE_DIRECTORY = 'archive'

/** The name of the node, so that a copy of the directory says whose it is. */
export const ARCHIVE_NODE_FILE = 'node'

/**
 * A checkpoint and the transactions after it. The file only grows, or is replaced atomically, so it
 * can be copied while the agent runs. Absent on a node that keeps no archive.
 */
export const ARCHIVE_LOG_FILE = 'log'
