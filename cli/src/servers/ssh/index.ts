/** Logs in to servers: addresses, keys and host keys. */

export {
  aptInstall,
  ensurePackages,
  type LineListener,
  readSystemdFile,
  writeRemoteFile,
} from '../host/index.ts'
export * from './address.ts'
export * from './config.ts'
export * from './connect.ts'
export * from './known-hosts.ts'
