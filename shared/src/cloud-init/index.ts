/** Checks of SSH keys and user data, shared by the CLI and the coordinator. */

export * from './login-user.ts'
export * from './ssh-key.ts'
export * from './user-data.ts'
