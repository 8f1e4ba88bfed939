/** The page that lists and manages saved SSH keys. */
import type { SshKey } from '@keelson/shared/model'
import { getSshKey, listSshKeys } from '@keelson/shared/web'
import { CREATE_SSH_KEY, SSH_KEY_ACTIONS } from '../actions/index.ts'
import { ago } from '../format.ts'
import { resourcePage, TENANT_PROPERTY } from './resource-list/index.ts'

export const SshKeys = resourcePage({
  page: 'ssh-keys',
  title: 'SSH keys',
  noun: 'SSH key',
  command: 'ssh-key',
  about: 'A new VM that names no keys gets all saved keys of its owner.',
  source: { method: listSshKeys, on: ['ssh-key'], rowsOf: ({ sshKeys }) => sshKeys },
  get: getSshKey,
  rowOf: ({ sshKey }) => sshKey,
  properties: [
    ['Fingerprint', ({ status }: SshKey) => status.fingerprint],
    ['Created', ({ meta }) => ago(meta.createdAt), '-meta.createdAt'],
    TENANT_PROPERTY,
  ],
  filters: { tenant: 'meta.tenant' },
  create: CREATE_SSH_KEY,
  actions: SSH_KEY_ACTIONS,
})
