/** Stores a new cluster's storage class, VM defaults and SSH keys. */
import { hash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import {
  CreateSshKeyRequest,
  CreateStorageClassRequest,
  SettingServiceService,
  SshKeyServiceService,
  StorageClassServiceService,
  UpdateStorageClassRequest,
} from '@keelson/shared/api'
import { ifFound } from '@keelson/shared/errors'
import { createLocalRunner } from '@keelson/shared/exec'
import type { Answers, InitPlan } from '../../servers/index.ts'
import type { Session } from '../../verb/index.ts'
import { readKeys } from '../cloud-init/ssh-keys.ts'
import { DEFAULT_NAME } from './nodes.ts'

const SETTINGS: Readonly<Record<string, string>> = {
  'network.subnet-defaults': 'on',
  'vm.cloud-init': 'on',
  'vm.disk-size': '20GiB',
  'vm.network': DEFAULT_NAME,
  'vm.storage-class': DEFAULT_NAME,
}

/** The keys in --ssh-key, or else those that the operator's `ssh` would offer. */
export async function findPublicKeys(
  { terminal }: Session,
  { identityFile, sshKey }: Answers,
): Promise<string[]> {
  const { directory, env, homeDirectory, signal } = terminal
  if (sshKey) return readKeys(resolve(directory, sshKey), sshKey)

  const usual = ['id_ed25519', 'id_ecdsa', 'id_rsa'].map((name) =>
    join(homeDirectory, '.ssh', name),
  )

  const files = [...usual, ...(identityFile ? [resolve(directory, identityFile)] : [])]
    .map((path) => `${path}.pub`)
    .filter((path) => existsSync(path))
  if (files.length > 0 || !env.SSH_AUTH_SOCK) {
    return (await Promise.all(files.map((path) => readKeys(path, path)))).flat()
  }

  const args = [`SSH_AUTH_SOCK=${env.SSH_AUTH_SOCK}`, 'ssh-add', '-L']
  const listed = await createLocalRunner()
    .run({ file: 'env', args, timeoutMs: 10_000, signal })
    .catch(() => undefined)

  return listed?.stdout.split('\n').filter((line) => line !== '' && !line.includes('-cert-v')) ?? []
}

/** Sets the defaults of a new cluster. Growth only raises the replicas of an unchanged class. */
export async function storeDefaults(
  session: Session,
  { cluster: { replicas }, previous }: InitPlan,
  publicKeys: readonly string[],
): Promise<void> {
  session.progress.note('storing the defaults for VMs')
  const client = await session.client()
  const name = DEFAULT_NAME
  const { createStorageClass, getStorageClass, updateStorageClass } = StorageClassServiceService
  const spec = (await ifFound(client.call(getStorageClass, { name })))?.storageClass?.spec
  if (spec && spec.replicas < replicas && (!previous || spec.replicas === previous.replicas)) {
    await client.call(
      updateStorageClass,
      UpdateStorageClassRequest.fromPartial({ name, spec: { ...spec, replicas } }),
    )
  }

  if (previous) return

  if (!spec) {
    await client.call(
      createStorageClass,
      CreateStorageClassRequest.fromPartial({ name, spec: { replicas } }),
    )
  }

  await client.call(SettingServiceService.updateSettings, { values: SETTINGS, dryRun: false })

  for (const publicKey of publicKeys) {
    const request = { name: `admin-${hash('sha256', publicKey).slice(0, 6)}`, spec: { publicKey } }
    await client.call(SshKeyServiceService.createSshKey, CreateSshKeyRequest.fromPartial(request))
  }
}
