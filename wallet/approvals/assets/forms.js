// Keeps a form's fields across a lapsed sign-in. It never submits the form, and never restores a checkbox or a file.
const key = "form";
const saved = JSON.parse(sessionStorage.getItem(key));
sessionStorage.removeItem(key);

// A name describes the key that the page was loaded with.
for (const name of document.querySelectorAll(".keyrow p")) name.parentElement.querySelector("input").addEventListener("input", () => (name.hidden = true));

for (const form of document.querySelectorAll("form.fields")) {
  const path = new URL(form.action).pathname;
  const fields = [...form.querySelectorAll("select, textarea, input:not([type])")];
  form.addEventListener("submit", () => {
    sessionStorage.setItem(key, JSON.stringify({ path, values: Object.fromEntries(fields.map(({ name, value }) => [name, value])) }));
  });
  if (!document.getElementById("lost") || saved?.path !== path) continue;
  for (const field of fields) {
    const value = saved.values[field.name] ?? field.value;
    if (value === field.value) continue;
    field.value = value;
    field.closest("details")?.setAttribute("open", "");
    field.dispatchEvent(new Event("input"));
  }
}

// A file's execution dates are in the clerk's time zone.
const zone = document.getElementById("zone");
if (zone) zone.value = Intl.DateTimeFormat().resolvedOptions().timeZone ?? "";

// A browser may show a connection error instead of the service's answer to a large upload.
const file = document.getElementById("file");
file?.addEventListener("change", () => {
  file.setCustomValidity(file.files[0]?.size > file.dataset.limit ? file.dataset.refusal : "");
  file.reportValidity();
});
