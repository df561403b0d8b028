//! campana's template functions for strings and lists of them. The piped value comes last.

use alloc::{collections::BTreeSet, string::String, vec::Vec};

use crate::{
    call_error::CallError,
    exec::Exec,
    funcs::{Result, done, text},
    print,
    value::{StringsType, Text, Val, Value},
};

pub(super) fn default(_: &mut Exec<'_>, args: &[Val]) -> Result {
    Ok(args[usize::from(args[1].value.is_true())].clone())
}

pub(super) fn has_prefix(_: &mut Exec<'_>, args: &[Val]) -> Result {
    Ok(Value::Bool(text(args, 1).starts_with(&*text(args, 0))).into())
}

pub(super) fn contains(exec: &mut Exec<'_>, args: &[Val]) -> Result {
    let subject = text(args, 1);
    exec.charge(subject.len() / 64)?;
    Ok(Value::Bool(subject.contains(&*text(args, 0))).into())
}

/// Keeps the first characters, or the last ones if the count is negative.
pub(super) fn trunc(exec: &mut Exec<'_>, args: &[Val]) -> Result {
    let Value::Int(count, _) = args[0].value else { return Ok(Val::default()) };
    let subject = text(args, 1);
    exec.charge(subject.len() / 64)?;
    let kept = usize::try_from(count.unsigned_abs()).unwrap_or(usize::MAX);
    let skipped = if count < 0 { subject.chars().count().saturating_sub(kept) } else { 0 };
    done(subject.chars().skip(skipped).take(kept).collect::<String>())
}

/// Splits at a separator, or into characters if that is empty.
pub(super) fn split(exec: &mut Exec<'_>, args: &[Val]) -> Result {
    let (separator, subject) = (text(args, 0), text(args, 1));
    let parts = subject.split(&*separator).filter(|it| !(it.is_empty() && separator.is_empty()));
    exec.charge(subject.len() / 64 + parts.clone().count())?;
    Ok(Value::Strings(parts.map(Text::from).collect(), StringsType::Plain).into())
}

/// Keeps the first of the items that have the same type and text.
pub(super) fn uniq(exec: &mut Exec<'_>, args: &[Val]) -> Result {
    let (mut items, mut seen) = (printed_items(exec, &args[0].value)?, BTreeSet::new());
    items.retain(|(text, item)| seen.insert((item.type_name(), text.clone())));
    let (texts, items): (Vec<_>, _) = items.into_iter().unzip();
    Ok(match args[0].value {
        Value::Strings(_, kind) => Value::Strings(texts.into(), kind).into(),
        _ => Value::list(items).into(),
    })
}

pub(super) fn sort_alpha(exec: &mut Exec<'_>, args: &[Val]) -> Result {
    let items = printed_items(exec, &args[0].value)?;
    let mut texts: Vec<Text> = items.into_iter().map(|(text, _)| text).collect();
    texts.sort_unstable();
    Ok(Value::Strings(texts.into(), StringsType::Plain).into())
}

/// Returns the items of a list, each with its text.
fn printed_items(
    exec: &mut Exec<'_>,
    list: &Value,
) -> core::result::Result<Vec<(Text, Value)>, CallError> {
    if !list.is_list() && !matches!(list, Value::Nil) {
        return Err(CallError::NotAList(list.type_name()));
    }
    let (mut items, mut room) = (Vec::new(), exec.env.limits.output);
    while let Some(Val { value, .. }) = list.item(items.len()) {
        let text = print::sprint(core::slice::from_ref(&value), exec.env.limits.output);
        room = room.checked_sub(text.len()).ok_or(CallError::TooLarge)?;
        exec.charge(1 + text.len() / 64)?;
        items.push((text.into(), value));
    }
    Ok(items)
}
