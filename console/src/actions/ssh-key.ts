/** Defines the dialogs and form fields for saved SSH keys. */
import type { SshKey } from '@keelson/shared/model'
import { createSshKey, deleteSshKey, listSshKeys, updateSshKey } from '@keelson/shared/web'
import { useQuery } from '../data/index.ts'
import { type Field, type UseOptions, useOwnedQuery } from '../forms/index.ts'
import type { Action, Managed } from './action.ts'
import { labelsAction } from './labels.ts'
import { createAction, deleteAction, editAction, type ResourceForm } from './resource.ts'

/** A text area for public keys. */
export const PUBLIC_KEYS_FIELD: Field = {
  name: 'keys',
  label: 'SSH public keys',
  kind: 'lines',
  placeholder: 'ssh-ed25519 AAAA…',
  errorPattern: /ssh_keys|public_key/i,
  validate(text) {
    // Checked here, so that the dry run never sends a private key.
    if (/PRIVATE KEY|PuTTY-User-Key-File/.test(text)) {
      throw new Error('This is a private key. Paste the .pub file instead')
    }
  },
}

/** The owner's saved keys, with the public key as the value. */
export const useSavedKeyOptions: UseOptions = (values) =>
  useQuery(listSshKeys, useOwnedQuery(values), { on: ['ssh-key'] }).value?.sshKeys.map(
    ({ meta, spec }) => ({ value: spec.publicKey, label: meta.name }),
  )

const FORM: ResourceForm<SshKey, { readonly sshKey?: SshKey }> = {
  noun: 'SSH key',
  command: 'ssh-key',
  create: createSshKey,
  update: updateSshKey,
  rowOf: ({ sshKey }) => sshKey,
  fieldsOf: (current) => [
    {
      ...PUBLIC_KEYS_FIELD,
      label: 'Public key',
      required: true,
      initial: current?.spec.publicKey ?? '',
    },
  ],
  specOf: ({ keys = '' }) => ({ publicKey: keys.trim() }),
  describe: ({ status }) => status.fingerprint,
}

/** Saves a key. */
export const CREATE_SSH_KEY: Action<Managed> = createAction(FORM)

/** Actions on saved keys. */
export const SSH_KEY_ACTIONS: readonly Action<SshKey>[] = [
  editAction(FORM),
  labelsAction('ssh-key'),
  deleteAction(deleteSshKey, () => 'is removed; existing VMs still accept it'),
]
