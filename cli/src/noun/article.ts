/**
 * Adds the indefinite article to a resource type for help texts: "a volume", "an image", "a VM".
 */
export function withArticle(noun: string): string {
  const name = noun === 'vm' ? 'VM' : noun.replaceAll('-', ' ')
  return `${/^[aeiou]/.test(name) ? 'an' : 'a'} ${name}`
}
