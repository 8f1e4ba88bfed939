/** `keelson login`, `logout` and `whoami`. */
export { login } from './login.ts'
export { logout } from './logout.ts'
export { whoami } from './whoami.ts'
