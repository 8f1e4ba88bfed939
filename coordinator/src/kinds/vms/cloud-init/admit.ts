/** Validates a VM's cloud-init settings. */
import {
  findFormatProblem,
  findKeyProblem,
  findYamlProblem,
  isKeyLine,
  MAX_USER_DATA_BYTES,
} from '@keelson/shared/cloud-init'
import { type CloudInit, MAX_ITEMS } from '@keelson/shared/model'
import { checkLength, refuseField } from '../../common/rules.ts'

const MAX_KEYS = MAX_ITEMS.CloudInit.sshKeys
/** Enough for 64 RSA keys of 4096 bits. */
const MAX_KEYS_BYTES = 64 * 1024
/** An RSA key of 16384 bits needs 2800 characters. */
const MAX_KEY_LENGTH = 8_192

/** Raises INVALID_ARGUMENT with the path of an invalid field. */
export function checkCloudInit({ loginUser, sshKeys, userData }: CloudInit, path: string): void {
  // The name becomes an argument of other users' ssh commands, so it is strictly limited.
  if (loginUser && !/^\w[\w.-]{0,31}$/.test(loginUser)) {
    refuseField(`${path}.login_user`, 'is not a user name of at most 32 characters')
  }

  checkLength(`${path}.ssh_keys`, sshKeys, MAX_KEYS)

  const keysBytes = Buffer.byteLength(sshKeys.join(''))
  if (keysBytes > MAX_KEYS_BYTES) {
    refuseField(`${path}.ssh_keys`, `${keysBytes} bytes in total; the limit is ${MAX_KEYS_BYTES}`)
  }

  // The error does not quote an invalid value, which could be a private key.
  for (const [index, key] of sshKeys.entries()) {
    if (key.length > MAX_KEY_LENGTH || !isKeyLine(key)) {
      refuseField(
        `${path}.ssh_keys[${index}]`,
        'is not a one-line SSH public key such as "ssh-ed25519 AAAA… name"',
      )
    }
  }

  const bytes = new TextEncoder().encode(userData).length
  if (bytes > MAX_USER_DATA_BYTES) {
    refuseField(`${path}.user_data`, `${bytes} bytes, at most ${MAX_USER_DATA_BYTES} are possible`)
  }

  const problem = findFormatProblem(userData)
  if (problem) refuseField(`${path}.user_data`, problem)
}

/**
 * INVALID_ARGUMENT for a damaged key or invalid cloud-config YAML. Values that the VM already has
 * are not checked, so that they never block another change.
 */
export function checkCloudInitContent(requested: CloudInit | undefined, before?: CloudInit): void {
  if (!requested) return

  for (const [index, key] of requested.sshKeys.entries()) {
    const problem = !before?.sshKeys.includes(key) && findKeyProblem(key)
    if (problem) refuseField(`spec.cloud_init.ssh_keys[${index}]`, problem)
  }

  const problem = requested.userData !== before?.userData && findYamlProblem(requested.userData)
  if (problem) refuseField('spec.cloud_init.user_data', problem)
}
