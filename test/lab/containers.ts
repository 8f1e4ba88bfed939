/**
 * Debian servers with systemd, sshd and etcd as systemd-nspawn containers, which run at native
 * speed but have no disks or kernel modules. They share a private network with a "workstation",
 * the network namespace in which the CLI runs.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { basename, join, resolve } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { promisify } from 'node:util'
import { stringify } from 'yaml'
import { installTools } from '../suites/packages.ts'

const ROOT = resolve(import.meta.dirname, '../..')
/** All servers share this machine's CPUs, and its stalls must not start elections. */
const BUSY_MACHINE =
  'ETCD_HEARTBEAT_INTERVAL=400 ETCD_ELECTION_TIMEOUT=4000 KEELSON_LEASE_SECONDS=8'

/** This process's groups in the controllers of cgroup v1, so that their limits keep applying. */
const CONTROLLERS = `$(awk -F: '$2 ~ /^[^=]+$/ { print "/sys/fs/cgroup/" $2 $3 }' /proc/${process.pid}/cgroup)`

/** One server. */
export interface Container {
  readonly name: string
  readonly address: string
  /** Its SSH address, whose host key the workstation knows. */
  readonly url: string
  /** Its file system, as this machine sees it. */
  readonly root: string
  /** Runs a script as root, and returns its trimmed output. Rejects if it fails. */
  ok(script: string): Promise<string>
  /** Kills all its processes. Unlike a power cut, this loses no cached writes. */
  kill(): Promise<void>
  /** Resolves once it is off. */
  untilOff(): Promise<void>
  boot(): Promise<void>
  /** Boots it with a fresh file system and the same host key. */
  reinstall(): Promise<void>
}

/** The result of a command; `code` is null if it was killed. */
export interface CommandResult {
  readonly code: number | null
  readonly stdout: string
  readonly stderr: string
}

/** The servers and their workstation. */
export interface Containers {
  /** The workstation's home and working directory. */
  readonly directory: string
  /** The workstation's network namespace, in which it has the subnet's first address. */
  readonly namespace: string
  server(name: string): Container
  /** Runs the CLI, and kills it once its stderr matches `killAt`. */
  run(args: readonly string[], killAt?: RegExp): Promise<CommandResult>
  /** The same for any program. */
  exec(command: readonly string[], killAt?: RegExp): Promise<CommandResult>
  stop(): Promise<void>
}

/** Which servers to start. */
export interface ContainerOptions {
  /** Their addresses end in 11 and up. */
  readonly names: readonly string[]
  /** The first three octets of their addresses; the default is 192.0.2. */
  readonly subnet?: string | undefined
  /** A root directory, which is not changed. By default, Debian LAB_SUITE. */
  readonly image?: string
  /** Adds QEMU and a masked libvirtd to the default image. */
  readonly libvirt?: boolean
  /** Gives each server the cgroups, system calls and directories that a kubelet needs. */
  readonly kubelet?: boolean
  /** The program that `run` starts; the default is this checkout's CLI. */
  readonly cli?: string
}

interface Site {
  readonly directory: string
  readonly namespace: string
  readonly subnet: string
  readonly image: string
  readonly kubelet: boolean
}

async function output(file: string, ...args: readonly string[]): Promise<string> {
  return (await promisify(execFile)(file, args)).stdout.trim()
}

const shell = (script: string): Promise<string> => output('sh', '-ec', script)

/** Boots the servers, and waits for their sshd. Needs root. */
export async function startContainers(options: ContainerOptions): Promise<Containers> {
  installTools(['test/lab/containers'])
  const image =
    options.image ??
    (await output(
      join(ROOT, 'test/lab/image/container'),
      process.env.LAB_SUITE ?? '',
      options.libvirt ? '--libvirt' : '',
    ))

  const directory = await mkdtemp('/var/tmp/keelson-')
  const namespace = basename(directory)
  const { kubelet = false, subnet = '192.0.2' } = options
  const site: Site = { directory, namespace, subnet, image, kubelet }
  const key = await shell(`cd ${directory}
    mkdir -p .ssh .config/keelson
    for key in .ssh/id_ed25519 host-key; do ssh-keygen -q -t ed25519 -N '' -f $key; done
    ip netns add ${namespace}
    ip -n ${namespace} link add lan address 02:00:00:00:00:01 up type bridge
    ip -n ${namespace} link set lo up
    ip -n ${namespace} address add ${subnet}.1/24 dev lan
    ssh-keygen -lf host-key.pub | cut -d' ' -f2`)

  const servers = options.names.map((name, index) =>
    createContainer(site, name, `${subnet}.${11 + index}`),
  )

  const hosts = servers.map(({ url }) => ({ ssh: url, key, node: '' }))
  await writeFile(join(directory, '.config/keelson/hosts.yaml'), stringify({ hosts }))

  async function stop(): Promise<void> {
    await Promise.all(servers.map((server) => server.remove()))
    await shell(`ip netns delete ${namespace}`)
    await rm(directory, { recursive: true })
  }

  const boots = await Promise.allSettled(servers.map((server) => server.reinstall()))
  const failure = boots.find((boot) => boot.status === 'rejected')
  if (failure) {
    await stop()
    throw failure.reason
  }

  return {
    directory,
    namespace,
    server: (name) => servers.find((server) => server.name === name)!,
    run: (args, killAt) =>
      runOnWorkstation(site, [options.cli ?? join(ROOT, 'keelson'), ...args], killAt),
    exec: (command, killAt) => runOnWorkstation(site, command, killAt),
    stop,
  }
}

async function runOnWorkstation(
  { directory, namespace }: Site,
  command: readonly string[],
  killAt?: RegExp,
): Promise<CommandResult> {
  const child = spawn('ip', ['netns', 'exec', namespace, ...command], {
    cwd: directory,
    env: { PATH: process.env.PATH, HOME: directory, NODE_COMPILE_CACHE: join(directory, '.cache') },
    stdio: ['ignore', 'pipe', 'pipe'],
  })

  let [stdout, stderr] = ['', '']
  child.stdout.on('data', (text) => {
    stdout += text
  })
  child.stderr.on('data', (text) => {
    stderr += text
    if (process.env.LAB_VERBOSE) process.stderr.write(text)
    if (killAt?.test(stderr)) child.kill('SIGKILL')
  })

  const [code] = await once(child, 'close')
  return { code, stdout, stderr }
}

function createContainer(
  site: Site,
  name: string,
  address: string,
): Container & { remove(): Promise<void> } {
  const namespace = `${site.namespace}-${name}`
  const directory = join(site.directory, name)
  const root = join(directory, 'root')
  const cgroups = `$(findmnt -nt cgroup2 -o TARGET | head -n 1) $(findmnt -nt cgroup -O name=systemd -o TARGET) ${site.kubelet ? CONTROLLERS : ''}`

  // Neither containerd nor the kubelet can keep its state on an overlay.
  const binds = ['containerd', 'kubelet'].map(
    (part) => `--bind ${directory}/${part}:/var/lib/${part}`,
  )

  const kubeletFlags = site.kubelet ? `${binds.join(' ')} --system-call-filter='@keyring bpf'` : ''
  let nspawn: ChildProcess | undefined
  let exited: Promise<unknown> = Promise.resolve()

  const isOn = (): boolean => nspawn?.exitCode === null && nspawn.signalCode === null

  async function initPid(): Promise<string> {
    return (await readFile(`/proc/${nspawn?.pid}/task/${nspawn?.pid}/children`, 'utf8')).trim()
  }

  async function ok(script: string): Promise<string> {
    const path = 'PATH=/usr/local/sbin:/usr/sbin:/usr/bin'
    return output('nsenter', '-a', '-t', await initPid(), 'env', '-i', path, 'sh', '-ec', script)
  }

  async function kill(): Promise<void> {
    if (isOn()) await output('kill', '-KILL', await initPid())

    await exited
  }

  async function boot(): Promise<void> {
    // It gets a cgroup instead of a systemd scope, because this machine may not run systemd.
    const script = `exec >${directory}/console.log 2>&1
      for top in ${cgroups}; do
        mkdir -p $top/${namespace}
        [ ! -e $top/cpuset.mem_exclusive ] || cp $top/cpuset.cpus $top/cpuset.mems $top/${namespace}
        echo $$ >$top/${namespace}/cgroup.procs
      done
      exec systemd-nspawn --boot --directory ${root} --machine ${namespace} --keep-unit --register=no \\
        --network-namespace-path /run/netns/${namespace} --link-journal=no \\
        --capability=CAP_NET_ADMIN --resolv-conf=off --console=read-only ${kubeletFlags}`

    await removeCgroups()
    nspawn = spawn('sh', ['-ec', script], { stdio: 'ignore' })
    exited = once(nspawn, 'exit')

    while ((await shell(`ip netns exec ${namespace} ss -Hltn sport 22`)) === '') {
      if (!isOn()) {
        throw new Error(`${name} did not boot: ${await readFile(`${directory}/console.log`)}`)
      }

      await delay(500)
    }
  }

  function removeCgroups(): Promise<string> {
    return shell(
      `for top in ${cgroups}; do [ ! -d $top/${namespace} ] || find $top/${namespace} -type d -delete; done`,
    )
  }

  async function remove(): Promise<void> {
    await kill()
    await removeCgroups()
    await shell(`! mountpoint -q ${root} || umount ${root}
      rm -rf --one-file-system ${directory}
      [ -e /run/netns/${namespace} ] || exit 0
      ip -n ${site.namespace} link delete dev to-${name}
      ip netns delete ${namespace}`)
  }

  async function reinstall(): Promise<void> {
    await remove()
    await shell(`mkdir -p ${root} ${directory}/upper ${directory}/work
      cd ${directory}
      mkdir containerd kubelet
      mount -t overlay overlay -o lowerdir=${site.image},upperdir=upper,workdir=work,volatile root
      echo ${name} >${root}/etc/hostname
      echo 127.0.0.1 localhost >${root}/etc/hosts
      tr -d - </proc/sys/kernel/random/uuid >${root}/etc/machine-id
      rm -f ${root}/etc/ssh/ssh_host_*
      cp ${site.directory}/host-key ${root}/etc/ssh/ssh_host_ed25519_key
      install -D -m 600 ${site.directory}/.ssh/id_ed25519.pub ${root}/root/.ssh/authorized_keys
      echo 'DefaultEnvironment=${BUSY_MACHINE}' >>${root}/etc/systemd/system.conf
      ip netns add ${namespace}
      ip -n ${site.namespace} link add to-${name} master lan up \\
        type veth peer eth0 netns ${namespace}
      ip -n ${namespace} link set lo up
      ip -n ${namespace} link set eth0 address 02:00:00:00:00:${address.split('.')[3]} up
      ip -n ${namespace} address add ${address}/24 dev eth0
      ip -n ${namespace} route add default via ${site.subnet}.1`)
    await boot()
  }

  const untilOff = async (): Promise<void> => void (await exited)
  return {
    name,
    address,
    url: `ssh://root@${address}`,
    root,
    ok,
    kill,
    untilOff,
    boot,
    reinstall,
    remove,
  }
}
