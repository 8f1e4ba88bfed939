/**
 * Benchmarks encryption in transit against plain text. With `LAB_UML`, the measurements run in a
 * User Mode Linux kernel, which provides WireGuard and DRBD on a machine that has neither.
 */
import { execFileSync, spawn } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { installTools } from '../../suites/packages.ts'
import type { Note } from '../figures.ts'
import { CPU_QUESTION, FIGURE_PREFIX, measureTransit, TICKS_PER_SECOND } from './measure.ts'

const TIMEOUT_MS = 600_000

export async function benchTransit(note: Note): Promise<void> {
  installTools(['test/bench/transit'])
  note({ name: 'transit, cipher: CPU per GiB', value: cipherSeconds(), unit: 's', better: 'lower' })

  const { LAB_UML } = process.env
  await (LAB_UML ? measureInUml(resolve(LAB_UML), note) : measureTransit(note))
}

/** The CPU time that vector instructions need to encrypt and decrypt a GiB of full packets. */
function cipherSeconds(): number {
  const args = 'speed -mr -seconds 2 -bytes 1440 -evp chacha20-poly1305'.split(' ')
  const result = execFileSync('openssl', args, { encoding: 'utf8', stdio: 'pipe' })
  const [, bytesPerSecond] = /^\+F:.*:([\d.]+)$/m.exec(result)!
  return (2 * 2 ** 30) / Number(bytesPerSecond)
}

/** The kernel has this machine's files as a read-only root, and no link to it. */
async function measureInUml(parts: string, note: Note): Promise<void> {
  const { BENCH_MS, LAB_DRBD9_KO } = process.env

  // The kernel puts the arguments that it does not know into the environment of `init`.
  const args = [
    ...'mem=2G rootfstype=hostfs ro con=null ssl=null con0=fd:0,fd:1 loglevel=3'.split(' '),
    'uml_dir=/dev/shm',
    `init=${join(import.meta.dirname, 'init')}`,
    `NODE=${process.execPath}`,
    `LAB_UML=${parts}`,
    ...(LAB_DRBD9_KO ? [`LAB_DRBD9_KO=${resolve(LAB_DRBD9_KO)}`] : []),
    ...(BENCH_MS ? [`BENCH_MS=${BENCH_MS}`] : []),
  ]

  // As in the lab, all of its processes end with this one, and the kernel is not process 1.
  const contained = '--pdeathsig KILL unshare --pid --kill-child setsid --fork --wait'.split(' ')
  const command = [...contained, 'setarch', '--addr-no-randomize', join(parts, 'linux'), ...args]
  const kernel = spawn('setpriv', command, {
    env: { ...process.env, TMPDIR: '/dev/shm' },
    stdio: ['pipe', 'pipe', 'ignore'],
    timeout: TIMEOUT_MS,
    killSignal: 'SIGKILL',
  })

  const log: string[] = []
  for await (const line of createInterface(kernel.stdout)) {
    if (line.startsWith(FIGURE_PREFIX)) note(JSON.parse(line.slice(FIGURE_PREFIX.length)))
    else if (line === CPU_QUESTION) kernel.stdin.write(`${await cpuSecondsOfTree(kernel.pid!)}\n`)
    else log.push(line)
  }

  if (!log.includes('exit status 0')) {
    throw new Error(`the benchmark failed in User Mode Linux:\n${log.slice(-30).join('\n')}`)
  }
}

/** Of a process and its descendants. One that has ended is part of its parent's time. */
async function cpuSecondsOfTree(pid: number | string): Promise<number> {
  const read = (file: string) => readFile(`/proc/${pid}/${file}`, 'utf8').catch(() => '')
  const times = (await read('stat')).split(') ').at(-1)!.split(' ').slice(11, 15)
  const children = (await read(`task/${pid}/children`)).split(' ').filter((child) => child !== '')
  const parts = [
    ...times.map((ticks) => Number(ticks) / TICKS_PER_SECOND),
    ...(await Promise.all(children.map(cpuSecondsOfTree))),
  ]

  return parts.reduce((sum, seconds) => sum + seconds, 0)
}
