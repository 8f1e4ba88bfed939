/** Validates, stores and looks up saved SSH keys. */
import { findKeyProblem, keyFingerprint } from '@keelson/shared/cloud-init'
import { type ObjectMeta, type SshKey, type SshKeySpec, sameData } from '@keelson/shared/model'
import { createDraft, type Draft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { checkVersion, isRepeatedCreate, newMeta, requireFound } from '../../common/lookup.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { refuseField } from '../../common/rules.ts'

/** All keys of one owner must fit in the 64 KiB of a VM's cloud-init keys. */
const MAX_KEYS = 32
const MAX_KEY_BYTES = 2_048

/** The spec in canonical form. Errors never quote the input, which may be a private key. */
export function admitSshKeySpec(spec: SshKeySpec): SshKeySpec {
  const publicKey = spec.publicKey.trim()
  if (publicKey.includes('PRIVATE KEY')) {
    refuseField('spec.public_key', 'is a private key; use the .pub file')
  }

  if (Buffer.byteLength(publicKey) > MAX_KEY_BYTES) {
    refuseField('spec.public_key', `is longer than ${MAX_KEY_BYTES} bytes`)
  }

  const problem = findKeyProblem(publicKey)
  if (problem) refuseField('spec.public_key', problem)
  return { publicKey }
}

/** The keys of exactly this owner, in order of name. Keys are never inherited. */
export function savedKeysOf(state: StateView, tenant: string): readonly SshKey[] {
  const keys = state.table('sshKey')
  return keys
    .sortedIds()
    .map((id) => keys.get(id)!)
    .filter(({ meta }) => (meta.tenant ?? '') === tenant)
}

/** Saves an SSH public key for its owner's future VMs. Repeating the request changes nothing. */
export function decideCreateSshKey(state: StateView, command: CommandOf<'CreateSshKey'>): Decision {
  const { labels, name, spec, stamp, tenant = '' } = command
  const draft = createDraft(state, stamp)
  if (isRepeatedCreate('ssh-key', state.table('sshKey').get(name), spec, tenant)) {
    return draft.decision({ name })
  }

  if (savedKeysOf(state, tenant).length >= MAX_KEYS) {
    refusePrecondition(
      `cannot save SSH key "${name}": its owner has reached the limit of ${MAX_KEYS} keys`,
      'delete unused keys first',
    )
  }

  putKey(draft, newMeta(name, labels, stamp, command), spec, 'SshKeyCreated')
  return draft.decision({ name })
}

/** Replaces a key for future VMs. */
export function decideUpdateSshKey(state: StateView, command: CommandOf<'UpdateSshKey'>): Decision {
  const { expectedResourceVersion, name, spec, stamp } = command
  const { meta, spec: stored } = requireFound(state.table('sshKey').get(name), 'ssh-key', name)
  checkVersion('ssh-key', name, meta, expectedResourceVersion)

  const draft = createDraft(state, stamp)
  if (!sameData(spec, stored)) {
    putKey(draft, { ...meta, generation: meta.generation + 1 }, spec, 'SshKeyUpdated')
  }

  return draft.decision({ name })
}

export function decideDeleteSshKey(
  state: StateView,
  { name, stamp }: CommandOf<'DeleteSshKey'>,
): Decision {
  requireFound(state.table('sshKey').get(name), 'ssh-key', name)
  const draft = createDraft(state, stamp)
  draft.remove('sshKey', name)
  draft.event('Normal', 'SshKeyDeleted', `ssh-key/${name}`, 'existing VMs keep the key')
  return draft.decision({ name })
}

/** Stores the key with its fingerprint, and emits an event with the given `reason`. */
function putKey(draft: Draft, meta: ObjectMeta, spec: SshKeySpec, reason: string): void {
  const fingerprint = keyFingerprint(spec.publicKey)
  draft.put('sshKey', meta.name, { meta, spec, status: { fingerprint } })
  draft.event('Normal', reason, `ssh-key/${meta.name}`, fingerprint)
}
