/** Converts OVMF's variable stores and swtpm's state files to the forms that nodes use. */

/** Offsets in the headers of the firmware volume and of the variable store within it. */
const HEADER = {
  volumeLength: 0x20,
  signature: 0x28,
  checksum: 0x32,
  blockCount: 0x38,
  store: 0x48,
  storeLength: 0x58,
  variables: 0x64,
} as const

/** The GUID of a store of authenticated variables. */
const STORE_GUID = '782cf3aa7b949a43a1802e144ec37792'
const BLOCK_BYTES = 4096
/** The files of the 2 MiB and 4 MiB builds. Nodes have the latter. */
const SMALL = { fileBytes: 0x20000, storeEnd: 0xe000 } as const
const LARGE = { fileBytes: 0x84000, storeEnd: 0x40000 } as const
/** The header of an empty log of fault-tolerant writes, one block after the store. */
const WRITE_LOG = '2b29589e687c7d49a0ce6500fd9f1b952caf2c64feffffffe00f000000000000'
const VARIABLE = { magic: 0x55aa, valid: 0x3f, nameSize: 36, dataSize: 40, name: 60 } as const

/** The variables at the start of a disk, for the 4 MiB build; undefined for another format. */
export function readUefiVariables(disk: Buffer): Buffer | undefined {
  const isStore =
    disk.toString('latin1', HEADER.signature, HEADER.signature + 4) === '_FVH' &&
    disk.toString('hex', HEADER.store, HEADER.storeLength) === STORE_GUID

  const fileBytes = isStore ? disk.readUInt32LE(HEADER.volumeLength) : 0
  if (fileBytes > disk.length) return undefined
  if (fileBytes === LARGE.fileBytes) return disk.subarray(0, fileBytes)
  return fileBytes === SMALL.fileBytes ? enlarge(disk) : undefined
}

function enlarge(small: Buffer): Buffer {
  const file = Buffer.alloc(LARGE.fileBytes, 0xff)
  small.copy(file, 0, 0, SMALL.storeEnd)
  file.write(WRITE_LOG, LARGE.storeEnd + BLOCK_BYTES, 'hex')
  file.writeUInt32LE(LARGE.fileBytes, HEADER.volumeLength)
  file.writeUInt32LE(LARGE.fileBytes / BLOCK_BYTES, HEADER.blockCount)
  file.writeUInt32LE(LARGE.storeEnd - HEADER.store, HEADER.storeLength)
  file.writeUInt16LE(0, HEADER.checksum)

  let sum = 0
  for (let offset = 0; offset < HEADER.store; offset += 2) sum += file.readUInt16LE(offset)
  file.writeUInt16LE(-sum & 0xffff, HEADER.checksum)
  return file
}

/** Whether a platform key is enrolled, and Secure Boot was not turned off in OVMF's menu. */
export function enforcesSecureBoot(store: Buffer): boolean {
  const values = new Map<string, Buffer>()
  let offset: number = HEADER.variables
  while (offset < LARGE.storeEnd && store.readUInt16LE(offset) === VARIABLE.magic) {
    const name = offset + VARIABLE.name
    const data = name + store.readUInt32LE(offset + VARIABLE.nameSize)
    const end = data + store.readUInt32LE(offset + VARIABLE.dataSize)
    if (store[offset + 2] === VARIABLE.valid) {
      values.set(store.toString('utf16le', name, data - 2), store.subarray(data, end))
    }

    offset = Math.ceil(end / 4) * 4
  }

  return values.has('PK') && values.get('SecureBootEnable')?.[0] !== 0
}

/** swtpm's single-file backend, which Proxmox uses, has a table of files. The state is first. */
const LINEAR = { magic: 'nilmptws', firstOffset: 12 } as const
const BLOB = { headerBytes: 10, headerSize: 2, flags: 4, length: 6 } as const

/** The permanent state at the start of a disk; undefined if there is none, or it is encrypted. */
export function readTpmState(disk: Buffer): Buffer | undefined {
  const isLinear = disk.toString('latin1', 0, 8) === LINEAR.magic
  const blob = disk.subarray(isLinear ? disk.readUInt32LE(LINEAR.firstOffset) : 0)
  const isPlain =
    blob.length > BLOB.headerBytes &&
    blob.readUInt16BE(BLOB.headerSize) === BLOB.headerBytes &&
    blob.readUInt16BE(BLOB.flags) === 0 &&
    blob.readUInt32BE(BLOB.length) <= blob.length

  return isPlain ? blob.subarray(0, blob.readUInt32BE(BLOB.length)) : undefined
}
