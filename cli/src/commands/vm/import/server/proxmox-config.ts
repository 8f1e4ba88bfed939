/** Parses the syntax of a Proxmox VM's configuration file. */

/** Options by key. */
export type Options = ReadonlyMap<string, string>

/** A file in /etc/pve/qemu-server. */
export interface ProxmoxConfig {
  /** What the guest last ran with. */
  readonly current: Options
  /** What Proxmox would apply at the next start. */
  readonly pending: Options
  readonly snapshots: readonly string[]
}

/** Like Proxmox, skips lines and sections that it does not understand. */
export function parseProxmoxConfig(text: string): ProxmoxConfig {
  const current = new Map<string, string>()
  const pending = new Map<string, string>()
  const snapshots: string[] = []
  let section: Map<string, string> | undefined = current
  for (const line of text.split('\n').map((one) => one.trim())) {
    const title = /^\[(.*)\]$/.exec(line)?.[1]
    const [, key, value] = /^([a-z][a-z_-]*\d*):\s*(.+)$/.exec(line) ?? []
    if (title !== undefined) {
      section = title.toLowerCase() === 'pending' ? pending : undefined
      if (!section && !title.includes(':')) snapshots.push(title)
    } else if (line.startsWith('#')) {
      section?.set('description', line)
    } else if (key === 'cdrom') {
      section?.set('ide2', `${value},media=cdrom`)
    } else if (key && value) {
      section?.set(key, value)
    }
  }

  return { current, pending, snapshots }
}

/** Parses "local:100/a.raw,size=8G". A value without a key gets `defaultKey`. */
export function parseProperties(text: string | undefined, defaultKey: string): Options {
  const parts = (text ?? '').split(',').filter((part) => part.trim() !== '')
  return new Map(
    parts.map((part): [string, string] => {
      const at = part.indexOf('=')
      return at < 0 ? [defaultKey, part] : [part.slice(0, at), part.slice(at + 1)]
    }),
  )
}

/** Whether a Boolean option is on. */
export function isOn(value: string | undefined): boolean {
  return /^(1|on|yes|true)$/i.test(value ?? '')
}

/** The keys "net0", "net1" and so on, in numerical order. */
export function numberedKeys(options: Options, prefix: string): string[] {
  const numberOf = (key: string): number => Number(key.slice(prefix.length))
  return [...options.keys()]
    .filter((key) => key !== prefix && key.replace(/\d+$/, '') === prefix)
    .sort((a, b) => numberOf(a) - numberOf(b))
}
