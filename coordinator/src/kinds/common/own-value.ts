/**
 * Reads an own property, so that a user's key such as "constructor" never reaches the prototype.
 */
export function ownValue<T>(
  map: Readonly<Record<string, T>> | undefined,
  name: string,
): T | undefined {
  return map && Object.hasOwn(map, name) ? map[name] : undefined
}
