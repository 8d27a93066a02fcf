/** A treemap of key groups. Keyboard and screen reader users use the table below it, which has the same links. */

import { hierarchy, treemap } from "d3-hierarchy";
import type { VNode } from "preact";
import { nameText, sharedFolder } from "../../key-names.ts";
import type { Usage } from "../../protocol.ts";
import { useWidth } from "../components/use-width.ts";
import { bytesText, counted } from "../format.ts";

export interface Group extends Usage {
  label: string;
  /**
   * Groups with the same family, such as one resource in several namespaces, are drawn next to each other in one
   * colour.
   */
  family: string;
  link?: string;
}

interface TreeNode {
  group?: Group;
  children?: TreeNode[];
}

const HEIGHT_PX = 360;

export function weightOf({ bytes, historyBytes }: Usage): number {
  return bytes + historyBytes;
}

export function Treemap({ groups }: { groups: readonly Group[] }): VNode {
  const [ref, width] = useWidth();
  const families = [...new Set(groups.map(({ family }) => family))];
  const prefix = sharedFolder(groups.filter(({ link }) => link !== undefined).map(({ label }) => label));
  const children = families.map((name) => ({
    children: groups.filter(({ family }) => family === name).map((group) => ({ group })),
  }));
  const root = hierarchy<TreeNode>({ children })
    .sum(({ group }) => (group ? weightOf(group) : 0))
    .sort((a, b) => b.value! - a.value!);
  const tiles = treemap<TreeNode>().size([width, HEIGHT_PX]).paddingInner(3).round(true)(root).leaves();
  return (
    <div ref={ref} class="treemap" style={{ height: `${HEIGHT_PX}px` }} aria-hidden="true">
      {tiles.map(({ data, value = 0, x0, x1, y0, y1 }) => {
        const { name, label, family, link, keys } = data.group!;
        const short = (label.startsWith(prefix) && label.slice(prefix.length)) || label;
        const size = `${bytesText(value)} · ${counted(keys, "key")}`;
        const style = { left: `${x0}px`, top: `${y0}px`, width: `${x1 - x0}px`, height: `${y1 - y0}px` };
        return (
          <a
            key={name}
            class={`series-${families.indexOf(family) % 8}`}
            style={style}
            {...(link === undefined ? {} : { href: link })}
            tabIndex={-1}
            title={`${nameText(label)}\n${size}`}
          >
            {x1 - x0 > 64 && y1 - y0 > 30 && (
              <strong class="name clip">
                <bdi dir="ltr">{nameText(short)}</bdi>
              </strong>
            )}
            {x1 - x0 > 64 && y1 - y0 > 50 && <span class="clip">{size}</span>}
          </a>
        );
      })}
    </div>
  );
}
