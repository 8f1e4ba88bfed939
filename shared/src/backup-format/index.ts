/** The stored format of backups: repository names, their passwords, and manifests. No I/O. */
export * from './files.ts'
export * from './layout.ts'
export * from './manifest.ts'
export * from './secrets.ts'
