/** Test fixture: a real, local single-member etcd that ends with its process. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { MaintenanceService } from '@keelson/shared/etcd-api'
import { systemClock, systemRng } from '@keelson/shared/runtime'
import { freePort } from '@keelson/shared/testing'
import type { StoreFixture } from '../conformance.ts'
import type { Change } from '../store.ts'
import { createEtcdClient, type EtcdClient, type EtcdOptions } from './client.ts'
import type { TlsFiles } from './credentials.ts'
import { openEtcdStore } from './etcd.ts'
import { etcdKeyLayout } from './transactions.ts'
import { followEtcd } from './watch.ts'

/** A running member. */
export interface TestEtcd extends AsyncDisposable {
  /** "127.0.0.1:port". */
  readonly endpoint: string
  signal(name: NodeJS.Signals): void
  /** Makes it hang until it gets SIGCONT. Resolves once it can no longer answer. */
  freeze(): Promise<void>
}

/** Starts an empty etcd and waits until it answers. */
export function startEtcd(...flags: string[]): Promise<TestEtcd> {
  return startMember('http', flags, {})
}

/** The same for one that shows a certificate, and asks for one; `own` is that of tests. */
export function startSecureEtcd(
  { authorityFile, certificateFile, keyFile }: Required<TlsFiles>,
  own: TlsFiles,
): Promise<TestEtcd> {
  const server = ['--cert-file', certificateFile, '--key-file', keyFile]
  const clients = ['--trusted-ca-file', authorityFile, '--client-cert-auth']
  return startMember('https', [...server, ...clients], { tls: own })
}

/** Starts one cluster with a member on each of these loopback addresses. */
export async function startEtcdCluster(hosts: readonly string[]): Promise<readonly TestEtcd[]> {
  const port = await freePort()
  const peerUrl = (host: string): string => `http://${host}:${port}`
  const peers = hosts.map((host) => `${host}=${peerUrl(host)}`).join()
  return Promise.all(
    hosts.map((host) =>
      startEtcd(
        `--name=${host}`,
        `--listen-peer-urls=${peerUrl(host)}`,
        `--initial-advertise-peer-urls=${peerUrl(host)}`,
        `--initial-cluster=${peers}`,
      ),
    ),
  )
}

async function startMember(
  scheme: string,
  flags: readonly string[],
  access: Pick<EtcdOptions, 'tls'>,
): Promise<TestEtcd> {
  const directory = await mkdtemp(join(tmpdir(), 'keelson-etcd-'))
  const [client, peer] = [await freePort(), await freePort()]
  const urls = [`${scheme}://127.0.0.1:${client}`, `http://127.0.0.1:${peer}`] as const
  const process = spawn(
    'etcd',
    [
      '--data-dir',
      directory,
      '--log-level',
      'error',
      '--logger',
      'zap',
      '--listen-client-urls',
      urls[0],
      '--advertise-client-urls',
      urls[0],
      '--listen-peer-urls',
      urls[1],
      '--initial-advertise-peer-urls',
      urls[1],
      '--initial-cluster',
      `default=${urls[1]}`,
      ...flags,
    ],
    { stdio: 'ignore' },
  )

  const exited = once(process, 'exit')
  const endpoint = `127.0.0.1:${client}`
  const probe = await createEtcdClient({ endpoints: [endpoint], ...access })
  const isUp = () =>
    probe.call(MaintenanceService.status, {}).then(
      ({ leader }) => leader !== 0n,
      () => false,
    )

  while (!(await isUp())) {
    if (process.exitCode !== null) throw new Error(`etcd ended with ${process.exitCode}`)

    await delay(50)
  }

  probe.close()
  return {
    endpoint,
    signal: (name) => void process.kill(name),
    async freeze() {
      // On a busy machine, some threads go on serving requests after the signal has been sent.
      process.kill('SIGSTOP')
      while (!(await areAllThreadsStopped(process.pid!))) await delay(1)
    },
    async [Symbol.asyncDispose]() {
      process.kill('SIGKILL')
      await exited
      await rm(directory, { recursive: true })
    },
  }
}

/** The store of a client for the suite of all engines; the client stays open. */
export async function openEtcdFixture(client: EtcdClient): Promise<StoreFixture> {
  const parts = { clock: systemClock, rng: systemRng }
  let store = await openEtcdStore(client, parts)
  return {
    store,
    async reopen() {
      await store.close()
      store = await openEtcdStore(client, parts)
      return store
    },
    watch: (fromRevision, signal) => watchChanges(client, fromRevision, signal),
    dispose: () => store.close(),
  }
}

/** The batches of changes that a standby receives from a revision on. */
export async function* watchChanges(
  client: EtcdClient,
  fromRevision: number,
  signal = new AbortController().signal,
): AsyncGenerator<readonly Change[]> {
  const layout = etcdKeyLayout(client.prefix)
  const options = { fromRevision, signal, layout, clock: systemClock, rng: systemRng }

  for await (const { changes } of followEtcd(client, options)) yield changes
}

async function areAllThreadsStopped(pid: number): Promise<boolean> {
  const threads = await readdir(`/proc/${pid}/task`)
  const statuses = await Promise.all(
    threads.map((thread) => readFile(`/proc/${pid}/task/${thread}/status`, 'utf8')),
  )

  return statuses.every((status) => /^State:\s+T/m.test(status))
}
