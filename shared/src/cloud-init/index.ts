/** Checks of SSH keys and user data, and the parts of a seed that both VM engines share. */

export * from './login-user.ts'
export * from './network-config.ts'
export * from './ssh-key.ts'
export * from './user-data.ts'
