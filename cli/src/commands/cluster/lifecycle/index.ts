/** The `cluster` commands that change the control plane's servers, or power the cluster off. */
export { rotateEtcdCa } from './etcd-ca.ts'
export { createLogins, type Logins, loginFlags } from './logins.ts'
export { add, remove, replace } from './membership.ts'
export { migrate } from './migrate.ts'
export { shutdown, start } from './power.ts'
export { recover } from './recover.ts'
export { restore } from './restore.ts'
export { upgrade } from './upgrade.ts'
