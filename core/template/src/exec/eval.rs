//! Evaluation of actions and pipelines: commands, field chains, calls and arguments.

use alloc::{borrow::Cow, format, string::ToString as _, sync::Arc, vec::Vec};

use super::{Exec, Result};
use crate::{
    ast::{Action, At, Command, Number, Operand, OperandKind, Pipe},
    call_error::CallError,
    clock::Zone,
    func::{Call, Function, Param, lookup},
    html::escape::{self, Escaped},
    method, print,
    quote::quote,
    value::{Field, Text, Val, Value},
};

/// Maximum nesting of the lists and maps that a template builds. Printing and dropping them
/// recurses.
pub(crate) const TEMPLATE_VALUE_DEPTH_MAX: u16 = 100;

impl<'a> Exec<'a> {
    /// Evaluates an action and prints its value.
    pub(super) fn action(&mut self, dot: &Val, action: &'a Action) -> Result<()> {
        if let Some(text) = plain_field(&dot.value, &action.pipe) {
            self.at = At::Action(action);
            self.charge(1)?;
            if action.escapers.is_empty() {
                self.out.push_str(text);
                return Ok(());
            }
            return self.write_escaped(escape::apply_to_text(&action.escapers, text, self.env));
        }
        let value = self.pipeline(dot, &action.pipe)?;
        if !action.pipe.decl.is_empty() {
            return Ok(());
        }
        self.at = At::Action(action);
        if !action.escapers.is_empty() {
            self.write_escaped(escape::apply(&action.escapers, &value.value, self.env))?;
        } else if matches!(value.value, Value::Nil) {
            self.out.push_str("<no value>");
        } else if let Value::Str(text) = &value.value {
            self.out.push_str(text);
        } else {
            let text =
                print::sprint_results(core::slice::from_ref(&value.value), self.env.limits.output);
            self.out.push_str(&text);
        }
        Ok(())
    }

    fn write_escaped(&mut self, escaped: Escaped<'_>) -> Result<()> {
        match escaped {
            Ok(text) => self.out.push_str(&text),
            Err(error) => return self.error(error.to_string()),
        }
        Ok(())
    }

    fn not_a_function(&self, args: &[Operand], last: Option<&Val>) -> Result<()> {
        if args.len() > 1 || last.is_some() {
            return self.error(format!("can't give argument to non-function {}", args[0]));
        }
        Ok(())
    }

    pub(super) fn command(
        &mut self,
        dot: &Val,
        cmd: &'a Command,
        last: Option<Val>,
    ) -> Result<Val> {
        let first = &cmd.args[0];
        match &first.kind {
            OperandKind::Field(_) | OperandKind::Chain(..) | OperandKind::Variable(_) => {
                return self.path(dot, first, &cmd.args, last);
            }
            OperandKind::Identifier(name) => {
                self.at = At::Operand(first);
                return self.function(dot, name, At::Command(cmd), &cmd.args, last);
            }
            OperandKind::Pipe(pipe) => {
                self.not_a_function(&cmd.args, last.as_ref())?;
                return self.pipeline(dot, pipe);
            }
            _ => {}
        }
        self.at = At::Operand(first);
        self.not_a_function(&cmd.args, last.as_ref())?;
        match &first.kind {
            OperandKind::Dot => Ok(dot.clone()),
            OperandKind::Nil => self.error("nil is not a command"),
            _ => self.constant(first),
        }
    }

    /// Evaluates a constant for which no type is expected.
    fn constant(&mut self, operand: &'a Operand) -> Result<Val> {
        self.at = At::Operand(operand);
        let value = match &operand.kind {
            OperandKind::Bool(value) => Value::Bool(*value),
            OperandKind::Str(_, text) => Value::Str(text.clone()),
            OperandKind::Number(number) => match ideal(number) {
                Some(value) => value,
                None => return self.error(format!("{} overflows int", number.text)),
            },
            _ => return self.error(format!("can't evaluate command {operand}")),
        };
        Ok(value.into())
    }

    /// Evaluates a field, a chain or a variable with fields; the last one may be a method that
    /// takes arguments.
    fn path(
        &mut self,
        dot: &Val,
        operand: &'a Operand,
        args: &'a [Operand],
        last: Option<Val>,
    ) -> Result<Val> {
        self.at = At::Operand(operand);
        let (mut receiver, fields) = match &operand.kind {
            OperandKind::Field(fields) => (Cow::Borrowed(dot), &fields[..]),
            OperandKind::Variable(names) => {
                let value = self.variable(&names[0])?;
                if names.len() == 1 {
                    if !args.is_empty() {
                        self.not_a_function(args, last.as_ref())?;
                    }
                    return Ok(value);
                }
                (Cow::Owned(value), &names[1..])
            }
            OperandKind::Chain(head, fields) => {
                if matches!(head.kind, OperandKind::Nil) {
                    return self.error(format!("indirection through explicit nil in {operand}"));
                }
                (Cow::Owned(self.arg(dot, Param::Any, head)?), &fields[..])
            }
            _ => return self.constant(operand),
        };
        let Some((end, before)) = fields.split_last() else { return Ok(receiver.into_owned()) };
        for name in before {
            receiver = Cow::Owned(self.field(dot, name, operand, &[], None, &receiver)?);
        }
        self.field(dot, end, operand, args, last, &receiver)
    }

    fn field(
        &mut self,
        dot: &Val,
        name: &Text,
        operand: &'a Operand,
        args: &'a [Operand],
        last: Option<Val>,
        receiver: &Val,
    ) -> Result<Val> {
        if receiver.is_missing() {
            return Ok(Val::default());
        }
        let value = &receiver.value;
        if matches!(value, Value::Nil) {
            let type_name = receiver.type_name();
            return self.error(format!("nil pointer evaluating {type_name}.{name}"));
        }
        if let Some(method) = method::lookup(value, name) {
            return self.method(dot, method, value, name, At::Operand(operand), args, last);
        }
        let has_args = args.len() > 1 || last.is_some();
        if let Some(field) = value.field(name) {
            if has_args {
                return self
                    .error(format!("{name} has arguments but cannot be invoked as function"));
            }
            return Ok(field.into());
        }
        let found = match value {
            Value::Map(map, _) => Val::dynamic(map.get(name).cloned().unwrap_or_default()),
            Value::Kv(kv) => Value::Str(kv.value_of(name).cloned().unwrap_or_default()).into(),
            _ => match super::computed_field(value, name, self.data, self.changes) {
                Some(field) => field.into(),
                None => {
                    let type_name = receiver.type_name();
                    return self.error(format!("can't evaluate field {name} in type {type_name}"));
                }
            },
        };
        if has_args {
            return self.error(format!("{name} is not a method but has arguments"));
        }
        Ok(found)
    }

    #[expect(clippy::too_many_arguments, reason = "a call is all of these")]
    fn method(
        &mut self,
        dot: &Val,
        method: method::Method,
        value: &Value,
        name: &str,
        at: At<'a>,
        args: &'a [Operand],
        last: Option<Val>,
    ) -> Result<Val> {
        let args = args.get(1..).unwrap_or_default();
        let given = args.len() + usize::from(last.is_some());
        if given != method.params.len() {
            let want = method.params.len();
            return self.error(format!("wrong number of args for {name}: want {want} got {given}"));
        }
        let call = match method.call {
            Ok(call) => call,
            Err(why) => return self.error(why.replace("{}", name)),
        };
        let args = self.args(dot, method.params, None, args, last)?;
        match call(value, &args) {
            Ok(Value::Time(time)) if name == "Local" => {
                Ok(Value::Time(time.in_zone(Zone::local(self.local))).into())
            }
            Ok(value) => Ok(value.into()),
            Err(error) => {
                self.at = at;
                Err(self.call_error(name, &error))
            }
        }
    }

    fn function(
        &mut self,
        dot: &Val,
        name: &Arc<str>,
        at: At<'a>,
        args: &'a [Operand],
        last: Option<Val>,
    ) -> Result<Val> {
        let Some(function) = lookup(name) else {
            return self.error(format!("{} is not a defined function", quote(name)));
        };
        let args = args.get(1..).unwrap_or_default();
        let given = args.len() + usize::from(last.is_some());
        let want = function.params.len();
        if function.rest.is_some() && given < want {
            let got = args.len();
            return self
                .error(format!("wrong number of args for {name}: want at least {want} got {got}"));
        }
        if function.rest.is_none() && given != want {
            return self.error(format!("wrong number of args for {name}: want {want} got {given}"));
        }
        if matches!(&**name, "and" | "or") {
            return self.short_circuit(dot, &**name == "or", args, last);
        }
        if &**name == "call"
            && let Some(callee) = args.first()
        {
            return self.call_value(dot, at, args, &callee.to_string());
        }
        self.call(dot, name, function, at, args, last)
    }

    /// `call`: there are no function values, so this always fails.
    fn call_value(
        &mut self,
        dot: &Val,
        at: At<'a>,
        args: &'a [Operand],
        callee: &str,
    ) -> Result<Val> {
        let values = self.args(dot, &[], Some(Param::Reflect), args, None)?;
        let type_name = values.first().map_or("<nil>", |value| value.value.type_name());
        self.at = at;
        if type_name == "<nil>" {
            return self.error(format!("error calling call: call of {callee}"));
        }
        self.error(format!("error calling call: non-function {callee} of type {type_name}"))
    }

    fn call(
        &mut self,
        dot: &Val,
        name: &str,
        function: &'static Function,
        at: At<'a>,
        args: &'a [Operand],
        last: Option<Val>,
    ) -> Result<Val> {
        let args = self.args(dot, function.params, function.rest, args, last)?;
        let call: Call = function.call;
        let result = call(self, &args);
        let error = match result {
            Ok(value) => {
                let size = value.value.as_text().map_or(0, |text| text.len());
                if size <= self.env.limits.output && value.value.depth() <= TEMPLATE_VALUE_DEPTH_MAX
                {
                    self.charge(size / 256)?;
                    return Ok(value);
                }
                CallError::TooLarge
            }
            Err(error) => error,
        };
        self.at = at;
        Err(self.call_error(name, &error))
    }

    fn short_circuit(
        &mut self,
        dot: &Val,
        or: bool,
        args: &'a [Operand],
        last: Option<Val>,
    ) -> Result<Val> {
        let mut value = Val::default();
        for arg in args {
            value = self.arg(dot, Param::Reflect, arg)?;
            if value.value.is_true() == or {
                return Ok(value);
            }
        }
        Ok(last.unwrap_or(value))
    }

    fn args(
        &mut self,
        dot: &Val,
        params: &[Param],
        rest: Option<Param>,
        args: &'a [Operand],
        last: Option<Val>,
    ) -> Result<Vec<Val>> {
        let mut values = Vec::with_capacity(args.len() + usize::from(last.is_some()));
        let param = |i: usize| params.get(i).copied().or(rest).unwrap_or(Param::Any);
        for (i, arg) in args.iter().enumerate() {
            values.push(self.arg(dot, param(i), arg)?);
        }
        if let Some(last) = last {
            values.push(self.checked(last, param(args.len()))?);
        }
        Ok(values)
    }

    fn arg(&mut self, dot: &Val, param: Param, operand: &'a Operand) -> Result<Val> {
        self.at = At::Operand(operand);
        let value = match &operand.kind {
            OperandKind::Dot => dot.clone(),
            OperandKind::Nil => {
                return match param.nil() {
                    Some(value) => Ok(value.into()),
                    None => self.error(format!("cannot assign nil to {}", param.name())),
                };
            }
            OperandKind::Field(_) | OperandKind::Variable(_) | OperandKind::Chain(..) => {
                self.path(dot, operand, &[], None)?
            }
            OperandKind::Pipe(pipe) => self.pipeline(dot, pipe)?,
            OperandKind::Identifier(name) => {
                self.function(dot, name, At::Operand(operand), &[], None)?
            }
            OperandKind::Bool(_) | OperandKind::Number(_) | OperandKind::Str(..) => {
                return self.typed_constant(param, operand);
            }
        };
        self.checked(value, param)
    }

    /// Evaluates a constant for a typed parameter.
    fn typed_constant(&mut self, param: Param, operand: &'a Operand) -> Result<Val> {
        let value = match (param, &operand.kind) {
            (Param::Any | Param::Reflect, _) => return self.constant(operand),
            (Param::Str, OperandKind::Str(_, text)) => Value::Str(text.clone()),
            (Param::Int(kind), OperandKind::Number(Number { int: Some(int), .. })) => {
                Value::Int(*int, kind)
            }
            (Param::Str | Param::Int(_), _) => {
                let kind = if param == Param::Str { "string" } else { "integer" };
                return self.error(format!("expected {kind}; found {operand}"));
            }
            _ => {
                let name = param.name();
                return self.error(format!("can't handle {operand} for arg of type {name}"));
            }
        };
        Ok(value.into())
    }

    /// Checks that a value fits a parameter.
    fn checked(&self, value: Val, param: Param) -> Result<Val> {
        if value.is_missing() {
            return match param.nil() {
                Some(value) => Ok(value.into()),
                None => self.error(format!("invalid value; expected {}", param.name())),
            };
        }
        if matches!(param, Param::Any | Param::Reflect) {
            return Ok(value);
        }
        if param.accepts(&value.value) {
            return Ok(value.value.into());
        }
        let got = if matches!(value.value, Value::Nil) {
            value.type_name()
        } else {
            value.value.type_name()
        };
        self.error(format!("wrong type for value; expected {}; got {got}", param.name()))
    }
}

/// Returns the string that a pipeline such as `.Name` or `.Labels.job` evaluates to, and `None` for
/// any other pipeline. Most actions are like this, and need no copy of any value.
fn plain_field<'v>(dot: &'v Value, pipe: &Pipe) -> Option<&'v str> {
    let ([], [command]) = (&*pipe.decl, &*pipe.cmds) else { return None };
    let [Operand { kind: OperandKind::Field(names), .. }] = &*command.args else { return None };
    match (dot.borrow_field(names.first()?)?, &names[1..]) {
        (Field::Text(text), []) => Some(text),
        (Field::Kv(kv), [name]) if method::kv(name).is_none() => {
            Some(kv.value_of(name).map_or("", |value| value))
        }
        _ => None,
    }
}

/// Returns a constant in its default Go type; `None` if it overflows `int`.
fn ideal(number: &Number) -> Option<Value> {
    if let Some((re, im)) = number.complex {
        return Some(Value::Complex(re, im));
    }
    let text = &*number.text;
    let hex = text.len() > 2 && text.starts_with(['0']) && text[1..].starts_with(['x', 'X']);
    let hex_int = hex && !text.contains(['p', 'P']);
    match number.float {
        Some(float)
            if !hex_int && !text.starts_with('\'') && text.contains(['.', 'e', 'E', 'p', 'P']) =>
        {
            Some(Value::Float(float))
        }
        _ => number.int.map(Value::int),
    }
}
