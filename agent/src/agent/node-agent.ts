/**
 * Assembles the agent of a real node. Its data directory contains:
 *
 *   lock           held while an agent runs here
 *   identity.json  certificate, private key, CA
 *   machine.key    identifies the node when it enrolls again
 *   coordinators   addresses learned from the cluster
 *   ledger.json    the last desired state
 *   archive/       the cluster's commit log, encrypted
 *   storage/       the storage drivers' records
 *   drbd/          configurations and records of replicated devices
 *   networks/      network databases, which can be rebuilt from the desired state
 *   wireguard/     the private key for encryption in transit
 *   machines/      when VMs started, and why they stopped
 *   bridge-trial.json  rollback state for a bridge that carries coordinator traffic
 *   disk-tasks/    disk tasks that ran and must not be repeated
 *   hardware-growth.json  hardware error counters that increased recently
 */

import { chmod, mkdir } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { ARCHIVE_DIRECTORY } from '@keelson/shared/archive'
import { KeelsonError } from '@keelson/shared/errors'
import { acquireFileLock, type CommandRunner, createLocalRunner } from '@keelson/shared/exec'
import { openAddressBook } from '@keelson/shared/grpc'
import type { Logger } from '@keelson/shared/logging'
import { FOREIGN_DATA_CAPABILITY, isTalos } from '@keelson/shared/model'
import { WATCHDOG_SERVICE_CAPABILITY } from '@keelson/shared/node-items'
import { type Clock, createSteadyClock, type Rng } from '@keelson/shared/runtime'
import { defaultNodeName, type RunOptions } from '../config/index.ts'
import { createArchiveDirectory, withArchive } from '../connection/archive/index.ts'
import {
  createCredentials,
  createIdentityStore,
  type Identity,
  JOIN_ADVICE,
  readJoinToken,
} from '../connection/identity/index.ts'
import { createGrpcTransport } from '../connection/transport/index.ts'
import { realDrivers } from '../drivers/index.ts'
import { createNodeDiskTools } from '../hardware/disk-tools/index.ts'
import { createSysReader, type InventoryWatch, startInventory } from '../hardware/index.ts'
import { knownPeers, openFileLedger, readLedgerFile, requiresEncryption } from '../ledger/index.ts'
import { createPortCounters } from '../networks/ovn/index.ts'
import { openRevokedPeers } from '../networks/revoked-peers/index.ts'
import { discardWireguardKey, openWireguard } from '../networks/wireguard/index.ts'
import type { NodePluginOptions } from '../storage/csi/index.ts'
import {
  ensureFilesystem,
  findExclusiveWriter,
  findHolders,
  installUdevRules,
} from '../storage/pools/index.ts'
import { createTlsTransport } from '../storage/transfer/index.ts'
import { createScreenshotCapture, openConsoles } from '../vms/consoles/index.ts'
import {
  createGuestPasswordSetter,
  createVmUsageSource,
  KUBEVIRT_WATCHDOG_CAPABILITY,
  seesPodProcesses,
  startKubeVirtWatchdog,
} from '../vms/index.ts'
import { openVirsh } from '../vms/libvirt/index.ts'
import { createSshDialer, sshDialerDepsOf, withPodNetwork, withSshRelay } from '../vms/ssh/index.ts'
import { isSystemdService, LEASE_FILE, startWatchdogService } from '../vms/watchdog/index.ts'
import { createCrashingRunner } from './crashing-runner.ts'
import { type Agent, createAgent } from './create-agent.ts'
import { readFailedJobs } from './failed-jobs.ts'
import { findSourceAddress, openNodeReplication } from './host-replication.ts'
import { createLoggedRunner } from './logged-runner.ts'
import { AGENT_VERSION, readNodeFacts } from './node-facts.ts'
import { openNodeStorage } from './node-storage.ts'
import { prepareRuntimeDirectory } from './runtime-directory.ts'
import { readDiskSpace } from './system-disk.ts'
import { releaseDrbdAtShutdown } from './talos-shutdown.ts'

/** Dependencies that the process provides to its agent. */
export interface NodeAgentDeps {
  readonly clock: Clock
  readonly rng: Rng
  readonly log: Logger
  /** Runs the node's tools (default: as local processes). */
  readonly runner?: CommandRunner
}

/** A killed agent's lock needs a moment to go. */
const LOCK_WAIT_MS = 3_000
/** How long an agent that stops finishes what Kubernetes has asked for. */
const PODS_WAIT_MS = 5_000

/**
 * Starts this node's agent. Throws FAILED_PRECONDITION if the data directory is in use by another
 * agent or belongs to another node, and on the first start without a join token.
 */
export async function startNodeAgent(options: RunOptions, deps: NodeAgentDeps): Promise<Agent> {
  const { dataDirectory } = options
  await mkdir(dataDirectory, { recursive: true, mode: 0o700 })
  await chmod(dataDirectory, 0o700)
  const lock = await acquireFileLock(join(dataDirectory, 'lock'), { waitMs: LOCK_WAIT_MS })
  try {
    const agent = await assemble(options, deps)
    return {
      ...agent,
      async stop() {
        await agent.stop()
        await lock.release()
      },
    }
  } catch (error) {
    await lock.release()
    throw error
  }
}

async function assemble(options: RunOptions, deps: NodeAgentDeps): Promise<Agent> {
  const { clock, rng, log } = deps
  const { dataDirectory, deviceDirectory, labels, sysroot } = options
  const addressBook = openAddressBook(options.servers, join(dataDirectory, 'coordinators'), (err) =>
    log.warn({ err }, "cannot save the coordinators' addresses"),
  )

  const coordinators = { addressBook, servers: options.servers }
  const knownServers = (): readonly string[] => [...options.servers, ...addressBook.learned()]
  const servers = knownServers()
  const { libvirtUri, vmsDirectory, networksDirectory } = options
  const store = createIdentityStore(dataDirectory, rng)
  const identity = await store.load().catch((error) => {
    // Volumes do not depend on the identity: they are still served, and only enrollment fails.
    log.error({ err: error }, 'the identity of this node cannot be read')
    return undefined
  })

  const ledgerPath = join(dataDirectory, 'ledger.json')
  const node = await nodeName(options, identity, ledgerPath)
  const ledger = await openFileLedger({ path: ledgerPath, node })
  const hasToken = options.joinToken !== undefined || options.joinTokenFile !== undefined
  if (!identity && !hasToken && !ledger.current() && !ledger.damage) {
    throw new KeelsonError('FAILED_PRECONDITION', `node "${node}" has not joined a cluster`, {
      details: JOIN_ADVICE,
    })
  }

  const runner = deps.runner ?? createNodeRunner(options, clock, log)
  await prepareNode(options, runner, log)

  const places = { runner, clock, dataDirectory, deviceDirectory }
  const controlPorts = servers.map((server) => Number(server.split(':').at(-1)))
  const wireguard = await openWireguard(ledger, { ...places, node, controlPorts, sysroot })
  const revokedPeers = await openRevokedPeers(wireguard.ledger, { node, runner, controlPorts })
  const { driver, missing, poolKeys, poolKinds } = await openNodeStorage(places)
  const isOnTalos = isTalos(readNodeFacts(sysroot).os)
  let running: Agent | undefined
  const replication = await openNodeReplication({
    ...places,
    rng,
    log,
    address: options.replicationAddress,
    servers,
    isTalos: isOnTalos,
    onChange: () => running?.replan(),
  })

  const credentials = createCredentials({
    store,
    node,
    ...coordinators,
    labels,
    joinToken: () => readJoinToken(options, node),
    heldCluster: () => ledger.current()?.clusterId ?? '',
    onEnrolled: () => discardWireguardKey(dataDirectory),
    clock,
    rng,
    log,
  })

  const transport = createGrpcTransport({ ...coordinators, node, credentials })
  let watch: InventoryWatch | undefined
  const transferAddress = options.replicationAddress ?? (await findSourceAddress(servers))
  const transfers = createTlsTransport({
    address: transferAddress,
    async proof() {
      const current = await store.load()
      if (current) return current
      throw new KeelsonError('FAILED_PRECONDITION', `node "${node}" has not joined a cluster`)
    },
    runner,
    clock,
    warn: (error) => log.warn({ err: error }, 'cannot serve transfers'),
  })

  const facts = readNodeFacts(sysroot, replication?.facts)
  const fencesPods = Boolean(options.csiSocket && replication) && (await seesPodProcesses())
  const isConnected = (): boolean =>
    Boolean(running?.cluster.isCoordinatorConnected() || running?.cluster.isOnHold?.())

  const watchdogService = replication?.facts.quorum
    ? await startWatchdogService(join(vmsDirectory, LEASE_FILE), isConnected, {
        clock,
        log,
        runner,
      })
    : undefined

  const capabilities = facts.capabilities.concat(
    FOREIGN_DATA_CAPABILITY,
    fencesPods ? KUBEVIRT_WATCHDOG_CAPABILITY : [],
    watchdogService ? WATCHDOG_SERVICE_CAPABILITY : [],
  )

  const dialOverlay = createSshDialer(sshDialerDepsOf(runner, sysroot, networksDirectory))
  const dialSsh = withPodNetwork(dialOverlay, runner, async (volume) => {
    const device = running?.volume(volume)?.devicePath
    return device ? findExclusiveWriter(device) : undefined
  })

  const agent = createAgent({
    node,
    facts: { ...facts, capabilities, transferAddress },
    transfers,
    ledger: revokedPeers.ledger,
    driver,
    replication: replication?.driver,
    makeFilesystem: (device, type, call) => ensureFilesystem(runner, device, type, call),
    deviceDirectory,
    findHolders,
    diskSpace: () => readDiskSpace(dataDirectory),
    readFailedJobs: isSystemdService() ? () => readFailedJobs(runner) : undefined,
    poolKeys,
    consoles: {
      ...withSshRelay(openConsoles(options.vmsDirectory), dialSsh, (err) =>
        log.warn({ err }, 'cannot relay an SSH connection'),
      ),
      capture: createScreenshotCapture(runner, libvirtUri, options.vmsDirectory),
      setPassword: createGuestPasswordSetter(() => openVirsh(libvirtUri, clock)),
    },
    abilities: { poolKinds, missing, replication: replication !== undefined },
    disks: createNodeDiskTools({
      runner,
      clock,
      sysroot,
      notesDirectory: join(dataDirectory, 'disk-tasks'),
      onWiped: () => watch?.trigger(),
    }),
    itemDrivers: realDrivers({
      node,
      isTalos: isOnTalos,
      sysroot,
      servers: knownServers,
      runner,
      dataDirectory,
      deviceDirectory,
      libvirtUri,
      vmsDirectory,
      networksDirectory,
      readUpload: transport.readUpload,
      writeExport: transport.writeExport,
      pollImport: transport.pollImport,
      pollStateFiles: transport.pollStateFiles,
      clusterId: () => ledger.current()?.clusterId ?? '',
      requiresEncryption: () => requiresEncryption(ledger.current()),
      peers: () => knownPeers(ledger.current()),
    }).concat(
      () => wireguard.driver,
      () => revokedPeers.driver,
    ),
    transport: withArchive(transport, {
      disk: createArchiveDirectory(join(dataDirectory, ARCHIVE_DIRECTORY), node),
      clock,
      log,
    }),
    inventory: (onNews) => {
      watch = startInventory({
        guestUsage: {
          ports: createPortCounters(createSysReader(sysroot), clock),
          machines: createVmUsageSource(libvirtUri, clock),
        },
        sysroot,
        clock,
        rng,
        node,
        runner,
        growthFile: join(dataDirectory, 'hardware-growth.json'),
        onChange: onNews,
        onError: (error) => log.error({ err: error }, 'hardware report failed'),
      })

      return watch
    },
    clock,
    rng,
    log,
  })

  running = agent

  const watchdog =
    fencesPods &&
    startKubeVirtWatchdog({
      cluster: agent.cluster,
      deviceOf: (volume) => agent.volume(volume)?.kernelDevice,
      clock: createSteadyClock(clock),
      rng,
      log,
    })

  const pods = { node, runner, find: agent.volume, version: AGENT_VERSION, log, rng }
  const kubelet = options.csiSocket && serveKubelet({ ...pods, path: options.csiSocket })
  return {
    ...agent,
    async stop() {
      watchdogService?.release()
      if (kubelet) await (await kubelet)?.close(PODS_WAIT_MS)
      if (watchdog) await watchdog.stop()

      await Promise.all([agent.stop(), credentials.stop()])

      const resources = [...(replication?.driver.list()?.values() ?? [])]
      await replication?.driver.stop()
      if (isOnTalos) await releaseDrbdAtShutdown(runner, resources, log)

      transport.close()
    },
  }
}

/** Failures are only logged: volumes are served regardless. */
async function prepareNode(options: RunOptions, runner: CommandRunner, log: Logger): Promise<void> {
  const warn = (message: string) => (error: unknown) => log.warn({ err: error }, message)
  await prepareRuntimeDirectory(dirname(options.vmsDirectory), options.deviceDirectory).catch(
    warn('cannot prepare the runtime directory: QEMU may be unable to open disks'),
  )

  const notPersistent = warn('cannot write udev rules to /etc: they apply only after agent start')
  await installUdevRules(runner, options.sysroot, notPersistent).catch(
    warn("cannot install udev rules: this node may activate guests' LVM and RAID"),
  )
}

/** Loaded only on Kubernetes nodes. Volumes are still served without it. */
async function serveKubelet(options: NodePluginOptions) {
  try {
    return await (await import('../storage/csi/index.ts')).serveNodePlugin(options)
  } catch (error) {
    options.log.error({ err: error }, 'Kubernetes cannot ask for volumes on this node')
    return undefined
  }
}

function createNodeRunner({ dieAtCommand }: RunOptions, wall: Clock, log: Logger): CommandRunner {
  const clock = createSteadyClock(wall)
  const local = createLoggedRunner(createLocalRunner({ clock }), clock, log)
  return dieAtCommand === undefined ? local : createCrashingRunner(local, dieAtCommand)
}

/** A node keeps the name it enrolled with, even if its hostname changes. */
async function nodeName(
  { node, dataDirectory }: RunOptions,
  identity: Identity | undefined,
  ledgerPath: string,
): Promise<string> {
  const ledger = await readLedgerFile(ledgerPath)
  const known = identity?.node ?? (ledger.kind === 'Sound' ? ledger.desired.node : undefined)
  if (node !== undefined && known !== undefined && node !== known) {
    throw new KeelsonError('FAILED_PRECONDITION', `${dataDirectory} belongs to node "${known}"`, {
      details: [`start the agent with --node ${known}, or with another --data`],
    })
  }

  return node ?? known ?? defaultNodeName()
}
