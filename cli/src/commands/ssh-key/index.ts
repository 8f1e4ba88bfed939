/** `keelson ssh-key`: manage the SSH public keys that new VMs get. */
import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { CreateSshKeyResponse, SshKeyServiceService } from '@keelson/shared/api'
import { usageError } from '../../errors/index.ts'
import { defineNoun } from '../../noun/index.ts'
import { outcomeView, rowView } from '../../resource/index.ts'
import { argument, defineVerb, labels, mutationFlags, text } from '../../verb/index.ts'
import { readKeys } from '../cloud-init/ssh-keys.ts'
import { sshKeyKind } from './kind.ts'

const USUAL_FILES = ['id_ed25519.pub', 'id_ecdsa.pub', 'id_rsa.pub']

const create = defineVerb({
  name: 'create',
  summary: 'save an SSH public key for new VMs',
  description:
    'A new VM that names no keys gets all keys of its owner. Existing VMs are not changed.',
  args: { name: argument('name of the key') },
  flags: {
    from: text('file', 'public key file (default: your key in ~/.ssh)', { complete: 'file' }),
    tenant: text('name', "owning tenant (default: the token's tenant, or the administrator)", {
      complete: 'tenant',
    }),
    label: labels('labels to set; may be repeated'),
    ...mutationFlags,
  },
  examples: ['ssh-key create laptop', 'ssh-key create deploy --from deploy.pub --tenant shop'],
  async run({ args: { name }, flags: { dryRun, from, label, tenant = '' }, session }) {
    const { directory, homeDirectory } = session.terminal
    const file = from ?? USUAL_FILES.map((one) => join(homeDirectory, '.ssh', one)).find(existsSync)
    if (!file) throw usageError('found no public key in ~/.ssh', 'run ssh-keygen, or pass --from')

    const keys = await readKeys(resolve(directory, file), file)
    if (keys.length > 1) {
      throw usageError(`${file} contains ${keys.length} keys`, 'save each under its own name')
    }

    const request = { name, tenant, dryRun, labels: { ...label }, spec: { publicKey: keys[0]! } }
    const response = await (await session.client()).call(SshKeyServiceService.createSshKey, request)
    const json = CreateSshKeyResponse.toJSON(response)
    if (dryRun) return session.print(outcomeView(`ssh-key/${name}`, 'would be created', json))

    await session.print(rowView(sshKeyKind, response.sshKey, json))
  },
})

export const sshKey = defineNoun(
  'manage the SSH public keys that new VMs get',
  {
    resource: 'SshKey',
    kind: sshKeyKind,
    title: 'SSH keys',
    example: 'laptop',
    isTenantOwned: true,
    list: { filters: { tenant: text('name', 'filter by tenant', { complete: 'tenant' }) } },
    remove: { summary: 'delete a saved SSH key; existing VMs keep it' },
    manifest: { spec: 'completed' },
  },
  [create],
)
