// Shows the operations in view as a table, for screen readers and for copying.

const ROWS_MAX = 1000;
const COLUMNS = ["Began", "Took", "Client", "Node", "Key", "Operation", "Outcome", "Error"];

function fillTable(container, run, format, view, state) {
  const { operations } = run;
  const table = document.createElement("table");
  table.className = "rows operations";
  const body = document.createElement("tbody");
  let rows = 0, all = 0;
  for (let i = 0; i < operations.count && operations.start[i] <= view.to; i++) {
    if (state.marks[i] !== FOUND || operations.end[i] < view.from) continue;
    if (++all > ROWS_MAX) continue;
    rows++;
    const row = document.createElement("tr");
    const facts = new Map(format.facts(i));
    for (const name of COLUMNS) row.append(element("td", facts.get(name)));
    body.append(row);
  }
  const head = document.createElement("tr");
  for (const name of COLUMNS) {
    const cell = element("th", name);
    cell.scope = "col";
    head.append(cell);
  }
  const header = document.createElement("thead");
  header.append(head);
  const left = all - rows;
  const from = format.moment(view.from).replace(/ s$/, "");
  const caption = `${counted(rows, "operation")} between ${from} and ${format.moment(view.to)}` +
    (left ? `; ${count(left)} more are in view and not listed.` : ".");
  table.append(element("caption", caption), header, body);
  container.replaceChildren(table);
}
