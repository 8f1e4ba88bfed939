/** The local files that examples name. */
import { mkdir, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { descriptor, packOva } from '../../cli/src/commands/vm/import/fixture.ts'
import { codeBlocks, readText } from './markdown.ts'

const PUBLIC_KEY = `ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI${'A'.repeat(43)}`
const MANIFEST = 'volume: { meta: { name: data }, spec: { sizeBytes: 20GiB } }'
const POSTGRES =
  'apiVersion: apps.cozystack.io/v1alpha1\nkind: Postgres\nmetadata: { name: db, namespace: tenant-shop }\nspec: { size: 20Gi }'

const PROFILE = blockOn('docs/how-to/operate/hardware-profiles.md', 'name: rack-a')
const DISK = '\0'.repeat(4096)

/** By path. A file is written for the examples that name it, or its directory. */
export type ExampleFiles = Readonly<Record<string, string | Uint8Array>>

const FILES: ExampleFiles = {
  '.ssh/id_ed25519.pub': PUBLIC_KEY,
  'deploy.pub': PUBLIC_KEY,
  'id_ed25519.pub': PUBLIC_KEY,

  'cluster.yaml': MANIFEST,
  'volumes/data.yaml': MANIFEST,
  'classes.yaml': 'storageClass: { meta: { name: fast }, spec: { replicas: 2 } }',
  'flavors.yaml': 'small: 2cpu,4GiB',
  'request.json': '{ "name": "scratch", "spec": { "sizeBytes": 1048576 } }',
  'policy.yaml': 'guarantees: []',

  'base.yaml': PROFILE.replace('rack-a', 'base'),
  'rack-a.yaml': PROFILE,
  'rack-b.yaml': PROFILE.replace('rack-a', 'rack-b'),

  'bundles/apps/postgres.yaml': readText('bundles/apps/postgres.yaml'),
  'cache.yaml': blockOn('docs/how-to/kubernetes/apps.md', 'kind: Cache').replace('{ … }', '{}'),
  'db.yaml': POSTGRES,
  'operator/crds/none.yaml': '',
  'platform.yaml': 'domain: example.org',
  'postgres.yaml': 'size: 20Gi',
  'values.yaml': 'cilium: { hubble: { enabled: true } }',

  'nas.key': 'ab'.repeat(32),
  'offsite.key': 'ab'.repeat(32),
  'pagerduty.key': 'a'.repeat(32),
  'password.txt': 'correct horse battery',
  's3.env': 'AWS_ACCESS_KEY_ID=example\nAWS_SECRET_ACCESS_KEY=example',
  'smtp.password': 'secret',
  'vault.key': 'ab'.repeat(32),

  'appliance.vmdk.xz': DISK,
  'own.qcow2': DISK,
  'virtio-win.iso': DISK,
  'windows.iso': DISK,
}

/** Examples use this name for three formats. By the flag that reads it. */
const WEB_YAML: Readonly<Record<string, string>> = {
  '-f': MANIFEST,
  '--file': 'compute: { vcpus: 1, memoryBytes: 1GiB }',
  '--user-data': '#cloud-config\npackages: [nginx]',
}

/** Writes the files that the words name. `more` has those that depend on the cluster. */
export async function writeExampleFiles(
  directory: string,
  words: readonly string[],
  more: ExampleFiles,
): Promise<void> {
  const named = words.map((word) => word.replace(/^\.\/|\/$/g, ''))
  const web = WEB_YAML[words[words.indexOf('web.yaml') - 1] ?? ''] ?? ''

  for (const [path, text] of Object.entries({ ...FILES, ...more, 'web.yaml': web })) {
    // Commands find the user's own key without being told.
    const isUsed = [...named, '.ssh'].some((word) => `${path}/`.startsWith(`${word}/`))
    if (!isUsed) continue

    await mkdir(dirname(join(directory, path)), { recursive: true })
    await writeFile(join(directory, path), text)
  }

  for (const name of named.filter((word) => word.endsWith('.ova'))) {
    packOva(join(directory, name), { 'vm.ovf': ovfOf(name), 'disk.vmdk': DISK })
  }
}

/** The example with cloud.ova boots from the second disk. */
function ovfOf(name: string): string {
  if (name !== 'cloud.ova') return descriptor(32)
  return descriptor(32).replace(/(?<=<rasd:AddressOnParent>)\d/g, (unit) =>
    String(1 - Number(unit)),
  )
}

function blockOn(page: string, part: string): string {
  return codeBlocks(readText(page)).find((block) => block.includes(part))!
}
