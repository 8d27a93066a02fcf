/**
 * An array of equal items, for rings and tables. Filled by `push`: V8 then knows it as one without holes, and it takes
 * a tenth of the time of `Array.from`.
 */
export function filledArray<Item>(length: number, item: Item): Item[] {
  const items: Item[] = [];
  for (let i = 0; i < length; i++) items.push(item);
  return items;
}
