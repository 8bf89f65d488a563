// Sorts the measurements by the column whose heading is pressed, and the other way round when it is
// pressed again. Rows without a value come last.
const table = document.getElementById('rows');
const heads = table ? [...table.tHead.rows[0].cells] : [];
const text = (row, column) => row.cells[column].textContent.trim();
const figure = text => parseFloat(text.replaceAll(',', ''));

function compare(a, b) {
  const [x, y] = [figure(a), figure(b)];
  if (isNaN(x) && isNaN(y)) return a.localeCompare(b, 'en', { numeric: true });
  return isNaN(x) || isNaN(y) ? isNaN(x) - isNaN(y) : x - y;
}

heads.forEach((head, column) => {
  const button = document.createElement('button');
  button.append(...head.childNodes);
  head.append(button);
  button.onclick = () => {
    const order = head.getAttribute('aria-sort') === 'ascending' ? 'descending' : 'ascending';
    heads.forEach(other => other.removeAttribute('aria-sort'));
    head.setAttribute('aria-sort', order);
    const sign = order === 'ascending' ? 1 : -1;
    const isMissing = row => ['', '-'].includes(text(row, column));
    const rows = [...table.tBodies[0].rows].sort((a, b) =>
      isMissing(a) - isMissing(b) || sign * compare(text(a, column), text(b, column)));
    table.tBodies[0].append(...rows);
  };
});
