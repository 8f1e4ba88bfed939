/**
 * `node serve.ts ADDRESS PORT` runs on a lab node, and serves the storage suites' fixtures to the
 * test process outside.
 */
import { connect } from 'node:net'
import { crashAtEveryStep } from '../../../agent/src/storage/pools/luks/testing.ts'
import { createLvmHarness } from '../../../agent/src/storage/pools/lvm/testing.ts'
import { createZfsHarness } from '../../../agent/src/storage/pools/zfs/testing.ts'
import { createTestNode } from '../../backups/node.ts'
import { join } from './wire.ts'

/** What a host offers: a function per driver that makes a harness. */
export const HARNESSES = {
  luks: crashAtEveryStep,
  lvm: createLvmHarness,
  zfs: createZfsHarness,
  backupNode: async (kind: 'LVM' | 'LVM_THIN' | 'ZFS' | 'ZFS_THIN') =>
    createTestNode(
      await (kind === 'LVM' || kind === 'LVM_THIN'
        ? createLvmHarness(kind, 'made')
        : createZfsHarness(kind, 'made')),
    ),
} as const

const [address = '', port] = process.argv.slice(2)
const socket = connect(Number(port), address)
socket.on('close', () => process.exit())
await join(socket, HARNESSES)
