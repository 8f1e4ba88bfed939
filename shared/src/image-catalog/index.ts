/** The official cloud images that can be imported by name. All are for x86-64. */

/** An image and the checksum list that its publisher keeps in the same directory. */
export interface CatalogImage {
  readonly name: string
  readonly title: string
  readonly directory: string
  readonly file: string
  readonly checksumFile: string
  /** The account that cloud-init creates. */
  readonly loginUser: string
}

function debian(version: string, suite: string): CatalogImage {
  return {
    name: `debian-${version}`,
    title: `Debian ${version}`,
    directory: `https://cloud.debian.org/images/cloud/${suite}/latest`,
    // The smaller "genericcloud" variant lacks drivers for emulated hardware.
    file: `debian-${version}-generic-amd64.qcow2`,
    checksumFile: 'SHA512SUMS',
    loginUser: 'debian',
  }
}

function ubuntu(version: string, suite: string): CatalogImage {
  return {
    name: `ubuntu-${version.replace('.', '-')}`,
    title: `Ubuntu ${version} LTS`,
    directory: `https://cloud-images.ubuntu.com/releases/${suite}/release`,
    file: `ubuntu-${version}-server-cloudimg-amd64.img`,
    checksumFile: 'SHA256SUMS',
    loginUser: 'ubuntu',
  }
}

/** All entries. Names are stored in images, so never remove one. */
export const IMAGE_CATALOG: readonly CatalogImage[] = [
  debian('13', 'trixie'),
  debian('12', 'bookworm'),
  ubuntu('24.04', 'noble'),
  ubuntu('22.04', 'jammy'),
  {
    name: 'almalinux-9',
    title: 'AlmaLinux 9',
    directory: 'https://repo.almalinux.org/almalinux/9/cloud/x86_64/images',
    file: 'AlmaLinux-9-GenericCloud-latest.x86_64.qcow2',
    checksumFile: 'CHECKSUM',
    loginUser: 'almalinux',
  },
  {
    name: 'rocky-9',
    title: 'Rocky Linux 9',
    directory: 'https://dl.rockylinux.org/pub/rocky/9/images/x86_64',
    file: 'Rocky-9-GenericCloud-Base.latest.x86_64.qcow2',
    checksumFile: 'CHECKSUM',
    loginUser: 'rocky',
  },
]

/** The entry of that name, if any. */
export function findCatalogImage(name: string | undefined): CatalogImage | undefined {
  return IMAGE_CATALOG.find((entry) => entry.name === name)
}

const GNU_LINE = /^(?<sum>[\da-f]{64}|[\da-f]{128}) [ *]?(?:\.\/)?(?<name>.+)$/i
const BSD_LINE = /^SHA(?:256|512) \((?<name>[^)]+)\) = (?<sum>[\da-f]{64}|[\da-f]{128})$/i

/** The SHA-256 or SHA-512 of a file in a checksum list of GNU or BSD format, in lower case. */
export function findChecksum(list: string, file: string): string | undefined {
  return list
    .split('\n')
    .map((line) => (GNU_LINE.exec(line.trim()) ?? BSD_LINE.exec(line.trim()))?.groups)
    .find((entry) => entry?.name === file)
    ?.sum?.toLowerCase()
}
