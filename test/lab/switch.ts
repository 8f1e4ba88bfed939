/**
 * The network between the nodes: an Ethernet switch in this process, so that any single link can be
 * cut, and no host bridge is needed. Each node's QEMU connects to a socket and sends
 * frames, each after its length in 4 bytes.
 */
import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'

/** A port that does not drain gets no more frames, as on a real switch. */
const BUFFER_BYTES = 8 * 1024 * 1024

/** What a port of a switch says of itself. */
export interface Neighbour {
  /** Name of the switch. */
  readonly system: string
  /** Its port, such as "Ethernet12/1". */
  readonly port: string
}

/** A running switch. Hosts are known by their number. */
export interface Switch {
  /** Drops every frame between two hosts, silently, as a broken cable in a bigger network does. */
  cut(a: number, b: number): void
  heal(a: number, b: number): void
  /**
   * Says at the other end of an interface, once, which port it is at. Nothing happens before the
   * host has said where the interface is, which its lldpd does every half minute.
   */
  announce(name: string, neighbour: Neighbour): void
  /** Passes every frame that a host sends from now on to the listener. */
  capture(listener: (frame: Buffer) => void): void
  close(): void
}

/** Hardware address of a host's link to the switch. */
export function dataAddress(host: number): string {
  return `52:54:00:00:02:${host.toString(16).padStart(2, '0')}`
}

/** Where bridges listen for each other, and who says it. */
const GROUP = Buffer.from('0180c200000e', 'hex')
const SWITCH = Buffer.from('525400000001', 'hex')
const LLDP = Buffer.from('88cc', 'hex')
/** An announcement is forgotten after this; a cable that was moved is not at two ports for long. */
const LIFETIME_SECONDS = 10

/** A frame of LLDP (IEEE 802.1AB): chassis, port, lifetime, name of the system. */
export function announcement({ port, system }: Neighbour): Buffer {
  const part = (type: number, ...value: (Buffer | string)[]) => {
    const bytes = Buffer.concat(
      value.map((one) => (typeof one === 'string' ? Buffer.from(one) : one)),
    )

    const head = Buffer.alloc(2)
    head.writeUInt16BE((type << 9) | bytes.length)
    return Buffer.concat([head, bytes])
  }

  return Buffer.concat([
    GROUP,
    SWITCH,
    LLDP,
    part(1, Buffer.from([4]), SWITCH),
    part(2, Buffer.from([5]), port),
    part(3, Buffer.from([0, LIFETIME_SECONDS])),
    part(5, system),
    part(0),
  ])
}

/** What a host calls the interface that an announcement came from; empty if it does not say. */
function interfaceIn(frame: Buffer): string {
  // After the length, two addresses and the protocol.
  for (let at = 18; at + 2 <= frame.length;) {
    const head = frame.readUInt16BE(at)
    const end = at + 2 + (head & 0x1ff)
    if (head >> 9 === 4) return frame.toString('utf8', at + 2, end)

    at = end
  }

  return ''
}

/** Whether a running switch has the path. */
export async function isListening(path: string): Promise<boolean> {
  const socket = connect(path)
  const answer = await once(socket, 'connect').then(
    () => true,
    () => false,
  )

  socket.destroy()
  return answer
}

/** Listens on a socket path. */
export async function startSwitch(path: string): Promise<Switch> {
  const ports = new Set<Socket>()
  const hostOf = new Map<Socket, number>()

  /** Where an address was last seen; guests may have bridges with addresses of their own. */
  const portOf = new Map<string, Socket>()

  /** Where an interface is, by the name its host gives it. */
  const interfaces = new Map<string, Socket>()
  const listeners: ((frame: Buffer) => void)[] = []
  const cuts = new Set<string>()
  const link = (a = 0, b = 0) => (a < b ? `${a}-${b}` : `${b}-${a}`)

  const forward = (from: Socket, frame: Buffer) => {
    for (const listener of listeners) listener(frame.subarray(4))

    // What neighbours say to each other goes no further.
    if (frame.subarray(4, 10).equals(GROUP)) return void interfaces.set(interfaceIn(frame), from)

    const to = frame.toString('hex', 4, 10)
    const source = frame.toString('hex', 10, 16)
    if (source.startsWith('5254000002')) hostOf.set(from, Number.parseInt(source.slice(10), 16))

    portOf.set(source, from)

    const isGroup = (frame[4]! & 1) === 1
    const known = isGroup ? undefined : portOf.get(to)
    for (const port of known ? [known] : ports) {
      if (port === from || port.writableLength > BUFFER_BYTES) continue
      if (!cuts.has(link(hostOf.get(from), hostOf.get(port)))) port.write(frame)
    }
  }

  const server = createServer((port) => {
    ports.add(port)
    let rest: Buffer = Buffer.alloc(0)
    port.on('data', (data: Buffer) => {
      const bytes = rest.length > 0 ? Buffer.concat([rest, data]) : data
      let at = 0
      for (;;) {
        const end = at + 4 + (bytes.length - at >= 4 ? bytes.readUInt32BE(at) : Infinity)
        if (end > bytes.length) break

        forward(port, bytes.subarray(at, end))
        at = end
      }

      rest = bytes.subarray(at)
    })
    port.on('error', () => port.destroy())
    port.on('close', () => {
      ports.delete(port)

      for (const [address, at] of portOf) {
        if (at === port) portOf.delete(address)
      }
    })
  })

  server.listen(path)
  await once(server, 'listening')
  return {
    cut: (a, b) => void cuts.add(link(a, b)),
    heal: (a, b) => void cuts.delete(link(a, b)),
    capture: (listener) => void listeners.push(listener),
    announce(name, neighbour) {
      const frame = announcement(neighbour)
      const length = Buffer.alloc(4)
      length.writeUInt32BE(frame.length)
      interfaces.get(name)?.write(Buffer.concat([length, frame]))
    },
    close() {
      server.close()
      for (const port of ports) port.destroy()
    },
  }
}
