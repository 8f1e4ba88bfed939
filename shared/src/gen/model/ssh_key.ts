// Made of keelson/v1/ssh_key.proto by `make gen`.
import { type ObjectMeta } from './common.ts'

/** Desired state of an SSH key. */
export interface SshKeySpec {
  /** One line of authorized_keys. */
  readonly publicKey: string
}

/** Derived state of an SSH key. */
export interface SshKeyStatus {
  /** SHA-256 fingerprint, as ssh-keygen -l prints it. */
  readonly fingerprint: string
}

/** An SSH public key. A new VM with cloud-init that names no keys gets all keys of its owner. */
export interface SshKey {
  /** Resource metadata. */
  readonly meta: ObjectMeta
  /** Desired state. */
  readonly spec: SshKeySpec
  /** Derived state. */
  readonly status: SshKeyStatus
}
