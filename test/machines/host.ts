/**
 * End-to-end VM fixture: the real programs, a private libvirt and a bootable guest, which is
 * emulated if there is no KVM.
 */
import { spawn } from 'node:child_process'
import { mkdir, rm, symlink } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { parseInvocation } from '../../agent/src/config/index.ts'
import {
  createLibvirtNode,
  type LibvirtNode,
  makeGuestImage,
} from '../../agent/src/vms/testing/index.ts'
import { type EndToEnd, poolDirectory, startEndToEnd } from '../e2e/cluster.ts'
import { temporaryDirectory, until } from '../programs/index.ts'

/** A cluster of one host that runs machines. */
export interface GuestCluster extends EndToEnd {
  readonly libvirt: LibvirtNode
  readonly deviceDirectory: string
  /** Path of the guest's raw disk of 32 MiB. */
  readonly image: string
  /** Makes a machine of an image from a file; returns when its host says that it runs. */
  boot(name: string): Promise<void>
}

/** Starts it; its machines have no links, and its libvirt is no other's. */
export async function startGuestCluster(
  agentFlags: readonly string[] = [],
  programs?: string,
): Promise<GuestCluster> {
  const temporary = await temporaryDirectory()
  const place = (name: string) => join(temporary.path, name)
  const links = spawn('setpriv', ['--pdeathsig', 'KILL', 'unshare', '--net', 'sleep', 'infinity'])
  const libvirt = await createLibvirtNode(place('libvirt'), links.pid!)
  const flags = ['--libvirt-uri', libvirt.uri, '--device-dir', place('devices')]
  flags.push('--label', 'machine.keelson.io/emulation=true')

  const cluster = await startEndToEnd(programs, [...flags, ...agentFlags])
  const consoles = await shareRun(join(cluster.directory, 'agent'), place('libvirt/run'))
  await mkdir(place('image'))

  let image: string | undefined

  const keelson = async (line: string) => {
    const ran = await cluster.keelson(...line.split(' '))
    if (ran.code !== 0) throw new Error(`${line}: ${ran.stderr}`)
    return ran
  }

  const pool = await poolDirectory(cluster, 'pool')
  await keelson(`pool create main --node ${cluster.node} --kind FILE_THIN --path ${pool}`)
  await until('libvirt', async () => {
    const { json } = await keelson(`node show ${cluster.node} -o json`)
    return json().node.status.capabilities.includes('machine') || undefined
  })

  const guests: GuestCluster = {
    ...cluster,
    libvirt,
    deviceDirectory: place('devices'),
    get image() {
      image ??= makeGuestImage(place('image'))
      return image
    },
    async boot(name) {
      await keelson(`image create guest --from ${guests.image}`)
      await keelson(`vm create ${name} --cpu 1 --memory 128MiB --image guest`)
      await until(`machine ${name}`, async () => {
        const { json } = await keelson(`vm show ${name} -o json`)
        return json().virtualMachine.status.phase === 'VIRTUAL_MACHINE_PHASE_RUNNING' || undefined
      })
    },
    async [Symbol.asyncDispose]() {
      await libvirt.stop()
      links.kill('SIGKILL')
      await cluster[Symbol.asyncDispose]()
      await rm(consoles, { recursive: true, force: true })
      await temporary[Symbol.asyncDispose]()
    },
  }

  return guests
}

/** The host of libvirt has a /run of its own, where the agent is to find the consoles. */
async function shareRun(dataDirectory: string, run: string): Promise<string> {
  const invocation = parseInvocation(['run', '--data', dataDirectory])
  if (invocation.command !== 'run') throw new Error('not a way to run an agent')

  const { vmsDirectory } = invocation.options
  const own = join(run, vmsDirectory.replace(/^\/run\//, ''))
  await mkdir(own, { recursive: true })
  await mkdir(dirname(vmsDirectory), { recursive: true })
  await rm(vmsDirectory, { recursive: true, force: true })
  await symlink(own, vmsDirectory)
  return vmsDirectory
}
