/**
 * `keelson login`, `logout` and `whoami`: start or end a single sign-on session, and show the
 * authenticated user.
 */
export { login } from './login.ts'
export { logout } from './logout.ts'
export { whoami } from './whoami.ts'
