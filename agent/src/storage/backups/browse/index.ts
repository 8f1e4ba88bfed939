/** Opens the file systems of a backup in a throwaway VM. The node's kernel never mounts them. */
export { browseBackup, removeBrowseSockets } from './session.ts'
