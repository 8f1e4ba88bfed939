/**
 * Reads a VM's description and locates its disks in an OVA: a tar archive of an OVF descriptor, an
 * optional manifest and the disks.
 */
import { posix } from 'node:path'
import { unescape as percentDecode } from 'node:querystring'
import { formatSize } from '@keelson/shared/model'
import { decodeText } from '@keelson/shared/text'
import { type Checksums, type FileRange, readChunk } from '../../image/upload.ts'
import { leftOut } from './omissions.ts'
import { type OvfDisk, type OvfSystem, parseOvf } from './ovf.ts'
import { invalid, listTar } from './tar.ts'

/** A member of the archive, with its checksums from the manifest. */
export interface OvaFile extends FileRange {
  readonly checksums: Checksums
}

/** A disk; an empty one has no file. */
export interface OvaDisk extends Omit<OvfDisk, 'href'> {
  readonly content: OvaFile | undefined
}

/** The VM in an OVA. */
export interface Ova extends Omit<OvfSystem, 'disks'> {
  readonly descriptor: OvaFile
  readonly disks: readonly OvaDisk[]
}

/** What the user has chosen from an OVA. */
export interface OvaChoices {
  readonly deploymentOption?: string | undefined
  /** The address of the disk or CD that comes first. */
  readonly bootDisk?: string | undefined
  readonly skipCds?: boolean
}

const MAX_TEXT_BYTES = 2 * 2 ** 20
const MANIFEST_LINE = /^(SHA1|SHA(?:2?-)?(?:256|512)) ?\((.{1,1000})\) ?= ?([\da-f]+)$/i

/** Reads all but the disks' data. References resolve only to regular files in the archive. */
export async function readOva(archive: FileRange, choices: OvaChoices = {}): Promise<Ova> {
  const members = await listTar(archive)
  // The tar of macOS adds a "._" file for each file with extended attributes.
  const withExtension = (extension: string): FileRange | undefined =>
    [...members.values()].find(
      ({ name }) =>
        name.toLowerCase().endsWith(extension) && !posix.basename(name).startsWith('._'),
    )

  const descriptor = withExtension('.ovf')
  if (!descriptor) throw invalid(archive, 'contains no .ovf descriptor')

  const system = parseOvf(await readText(descriptor), choices.deploymentOption)
  const manifest = withExtension('.mf')
  const checksums = manifest && parseManifest(manifest, await readText(manifest))
  const directory = posix.dirname(descriptor.name)

  function findFile(href: string): OvaFile | undefined {
    for (const name of [href, percentDecode(href)]) {
      const member = members.get(posix.join(directory, name))
      if (member) return { ...member, checksums: checksums?.get(posix.normalize(name)) ?? {} }
    }

    return undefined
  }

  function fileAt(href: string): OvaFile {
    const file = findFile(href)
    if (file) return file
    throw invalid(
      archive,
      `is truncated or does not contain the disk "${href.slice(0, 200)}"`,
      'links, URLs and files outside the archive are never read',
    )
  }

  const skipped = system.disks.filter(
    ({ href, isCd }) => isCd && (choices.skipCds || !findFile(href!)?.sizeBytes),
  )

  const disks = system.disks
    .filter((disk) => !skipped.includes(disk))
    .map(({ href, ...disk }): OvaDisk => {
      const content = href === undefined ? undefined : fileAt(href)
      return { ...disk, capacityBytes: disk.capacityBytes || content!.sizeBytes, content }
    })

  const cds = skipped.map(({ href }) => href!)
  const cause = choices.skipCds ? '' : '; they are not in the archive'
  return {
    ...system,
    descriptor: fileAt(posix.basename(descriptor.name)),
    disks: choices.bootDisk === undefined ? disks : withFirst(archive, disks, choices.bootDisk),
    omissions: [...leftOut('CD images', cds, cause), ...system.omissions],
  }
}

function withFirst(archive: FileRange, disks: readonly OvaDisk[], address: string): OvaDisk[] {
  const first = disks.find((disk) => disk.address === address)
  if (first) return [first, ...disks.filter((disk) => disk !== first)]

  const known = disks.map((disk) => disk.address).join(', ')
  throw invalid(archive, `has no disk at "${address}"`, `--boot-disk takes one of: ${known}`)
}

async function readText(member: FileRange): Promise<string> {
  if (member.sizeBytes > MAX_TEXT_BYTES) {
    throw invalid(member, `is larger than ${formatSize(MAX_TEXT_BYTES)}`)
  }

  return decodeText(await readChunk(member, 0), member.name)
}

function parseManifest(manifest: FileRange, text: string): ReadonlyMap<string, Checksums> {
  const checksums = new Map<string, Checksums>()
  for (const [index, line] of text.split('\n').entries()) {
    if (line.trim() === '') continue

    const [, algorithm, name = '', sum = ''] = MANIFEST_LINE.exec(line.trim()) ?? []
    if (!algorithm) throw invalid(manifest, `has no SHA checksum in line ${index + 1}`)

    checksums.set(posix.normalize(name), { [algorithm.toLowerCase().replace(/2?-/, '')]: sum })
  }

  return checksums
}
