/** Builds container images from packages and local files, and imports them into the test node. */
import { createHash, hash } from 'node:crypto'
import { createReadStream, statSync } from 'node:fs'
import { mkdir, mkdtempDisposable, rename, stat, writeFile } from 'node:fs/promises'
import { dirname, join, relative } from 'node:path'
import { runCommand } from './command.ts'

/** A stand-in for an image from a registry. It always contains BusyBox. */
export interface ImageSpec {
  /** The full name, such as "docker.io/library/haproxy:3.2-alpine". */
  readonly name: string
  /** Debian packages, unpacked with their dependencies. */
  readonly debian?: readonly string[]
  /** Their release, such as "trixie" (default: this machine's). */
  readonly suite?: string
  /** Packages from conda-forge, in /opt/conda. */
  readonly conda?: readonly string[]
  /** Files or directories of this machine, by their paths in the image. */
  readonly files?: Readonly<Record<string, string>>
  /** Runs last, on this machine, in the image's root directory. Use relative paths. */
  readonly script?: string
  readonly user?: number | string
  readonly workingDirectory?: string
  readonly env?: Readonly<Record<string, string>>
  /** Directories to put first in PATH. */
  readonly path?: readonly string[]
  readonly entrypoint?: readonly string[]
  readonly cmd?: readonly string[]
}

interface Node {
  readonly root: string
  exec(...command: readonly string[]): Promise<string>
}

/** Where an OCI layout is built, and what becomes of it. */
interface Target {
  readonly directory: string
  accept(layout: string): Promise<unknown>
}

/** What a new layer is added to. */
interface Base {
  readonly config: object
  readonly layers: readonly object[]
  readonly diffIds: readonly string[]
}

const PATH = '/opt/conda/bin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'
const BASE_FILES = `
  mkdir -p bin etc tmp && chmod 1777 tmp && chmod 755 .
  echo root:x:0:0::/:/bin/sh >>etc/passwd
  cp /bin/busybox bin
  "$PWD/bin/busybox" --install bin`

/** Builds and imports an image, unless the node has one from the same spec and files. */
export async function addImage(node: Node, spec: ImageSpec): Promise<void> {
  const { files = {}, name } = spec
  const times = Object.values(files).map((file) => statSync(file).mtimeMs)
  const key = hash('sha256', JSON.stringify([spec, times]))
  if (await node.exec('ctr', 'images', 'list', '--quiet', `labels.spec==${key}`)) return

  await buildImage(nodeTarget(node), spec)
  await node.exec('ctr', 'images', 'label', name, `spec=${key}`)
}

/** Builds an image as an OCI archive. */
export function saveImage(archive: string, spec: ImageSpec): Promise<void> {
  const accept = (layout: string) => runCommand('tar', ['-cf', archive, '-C', layout, '.'])
  return buildImage({ directory: dirname(archive), accept }, spec)
}

function nodeTarget(node: Node): Target {
  const script = 'tar -cf - -C "$0" . | ctr images import -'
  return {
    directory: join(node.root, 'tmp'),
    accept: (layout) => node.exec('sh', '-c', script, `/${relative(node.root, layout)}`),
  }
}

async function buildImage(target: Target, spec: ImageSpec): Promise<void> {
  const { cmd, conda, entrypoint, env, files = {}, name, path = [], script = '', user } = spec
  const prepare = async (program: string, packages: readonly string[]) =>
    (await runCommand(join(import.meta.dirname, program), packages)).trim()

  // Programs from conda-forge use the system's C library.
  const debian = spec.debian ?? (conda && ['libc6'])
  const suite = spec.suite ? [`--suite=${spec.suite}`] : []
  const content = {
    ...(debian && { '/': await prepare('unpack-debian', [...suite, ...debian]) }),
    ...(conda && { '/opt/conda': await prepare('../programs/conda', conda) }),
    ...files,
  }

  const variables = Object.entries({ PATH: [...path, PATH].join(':'), ...env })
  const config = {
    Cmd: cmd,
    Entrypoint: entrypoint,
    Env: variables.map((variable) => variable.join('=')),
    User: user?.toString(),
    WorkingDir: spec.workingDirectory,
  }

  await importLayer(target, name, { config, layers: [], diffIds: [] }, async (cwd) => {
    await copyInto(cwd, content)
    await runCommand('bash', ['-ec', `${BASE_FILES}\n${script}`], { cwd })
  })
}

/** Imports `name` as the node's image `from` with more files, and changes to its OCI config. */
export async function extendImage(
  node: Node,
  name: string,
  from: string,
  files: Readonly<Record<string, string>>,
  overrides: object = {},
): Promise<void> {
  const read = async (digest: string) =>
    JSON.parse(await node.exec('ctr', 'content', 'get', digest))

  const listing = await node.exec('ctr', 'images', 'list', `name==${from}`)
  const [digest] = /sha256:\w+/.exec(listing) ?? []
  if (!digest) throw new Error(`the test node has no image ${from}`)

  const manifest = await read(digest)
  const { config, rootfs } = await read(manifest.config.digest)
  Object.assign(config, overrides)

  const base = { config, layers: manifest.layers, diffIds: rootfs.diff_ids }
  await importLayer(nodeTarget(node), name, base, (directory) => copyInto(directory, files))
}

async function copyInto(root: string, files: Readonly<Record<string, string>>): Promise<void> {
  for (const [path, source] of Object.entries(files)) {
    const target = join(root, path)
    await mkdir(dirname(target), { recursive: true })
    await runCommand('cp', ['--archive', '-H', '--no-target-directory', source, target])
  }
}

/** Imports an OCI layout that holds one layer; containerd already has those of the base. */
async function importLayer(
  target: Target,
  name: string,
  base: Base,
  fill: (directory: string) => Promise<void>,
): Promise<void> {
  await using work = await mkdtempDisposable(join(target.directory, 'image-'))
  const at = (path: string) => join(work.path, path)
  for (const path of ['root', 'oci/blobs/sha256']) await mkdir(at(path), { recursive: true })

  async function addBlob(type: string, json?: object) {
    if (json) await writeFile(at('blob'), JSON.stringify(json))

    const sha256 = createHash('sha256')
    for await (const chunk of createReadStream(at('blob'))) sha256.update(chunk)
    const hex = sha256.digest('hex')
    const { size } = await stat(at('blob'))
    await rename(at('blob'), at(`oci/blobs/sha256/${hex}`))
    return { mediaType: `application/vnd.oci.image.${type}`, digest: `sha256:${hex}`, size }
  }

  await fill(at('root'))
  await runCommand('tar', ['--numeric-owner', '--xattrs', '-cf', at('blob'), '-C', at('root'), '.'])

  const layer = await addBlob('layer.v1.tar')
  const config = await addBlob('config.v1+json', {
    architecture: 'amd64',
    os: 'linux',
    config: base.config,
    rootfs: { type: 'layers', diff_ids: [...base.diffIds, layer.digest] },
  })

  const layers = [...base.layers, layer]
  const manifest = await addBlob('manifest.v1+json', { schemaVersion: 2, config, layers })
  const manifests = [{ ...manifest, annotations: { 'io.containerd.image.name': name } }]
  await writeFile(at('oci/index.json'), JSON.stringify({ schemaVersion: 2, manifests }))
  await writeFile(at('oci/oci-layout'), JSON.stringify({ imageLayoutVersion: '1.0.0' }))
  await target.accept(at('oci'))
}
