/** Names a backup or snapshot that the user has not named. */
import { localName } from '@keelson/shared/model'

/** "web-20260105-020000", within the 63 characters of a name. */
export function timestampedName(source: string, nowMs: number): string {
  const time = new Date(nowMs).toISOString().slice(0, 19).replace(/[-:]/g, '').replace('T', '-')
  return `${localName(source).slice(0, 47)}-${time}`
}
